// What a lookup has found: the replies of DYNPREFLIST, DYNREPLICAS VALUES and DYNSIBLINGS.

const SHOWN_FALLBACKS = 3;
const SHOWN_ELEMENTS = 100;
const REPLICA_ELEMENTS = 10; // in the box of one replica

function preferenceList({slot, partition, nodes}) {
  const shown = nodes.slice(0, nodes.filter(node => node.role === 'home').length + SHOWN_FALLBACKS);
  return [
    note(`Slot ${slot}, partition ${partition}. Looked up at ${moment(Date.now())}.`),
    element('ol', {class: 'side-by-side'}, shown.map((node, i) => element('li',
      `${node.address} `, marked(STATE_LEVELS[node.state], node.state),
      small(`Place ${i + 1}: ${node.role} replica`, node.zone && ` in zone ${node.zone}`)))),
    nodes.length > shown.length && note(`${counted(nodes.length - shown.length, 'more fallback replica')} follow.`),
  ];
}

// ---- values ----

const pairs = flat => flat.flatMap((name, i) => i % 2 ? [] : [[name, flat[i + 1]]]);

/** For each type: the columns of its elements, and how to get their rows from the reply of its read. */
const ELEMENTS = {
  list: [['Index', 'Value'], items => items.map((item, i) => [i, item])],
  hash: [['Field', 'Value'], ([, flat = []]) => pairs(flat)],
  set: [['Member'], ([, members = []]) => members.map(member => [member])],
  zset: [['Member', 'Score'], rows => rows],
  stream: [['Id', 'Fields'], entries => entries.map(([id, fields = []]) => [id, fields.join(' ')])],
  'MBbloom--': [['Property', 'Value'], Object.entries],
};

/** A value in the order of the commands that read it. `length`: of all of it, if that is known. */
function valueShown({type, value, length}, most) {
  if (!ELEMENTS[type]) {
    return [element('p', value === '' ? 'an empty string' : code(value)), length > SHOWN_BYTES && note(`… (${size(length)} in all)`)];
  }
  const [columns, rowsOf] = ELEMENTS[type];
  const rows = rowsOf(value).slice(0, most);
  const which = ['hash', 'set'].includes(type) ? '' : 'the first ';
  return [table(columns, rows.map(row => row.map(cell => code(String(cell))))),
          length > rows.length && note(`Only ${which}${count(rows.length)} of ${count(length)} are shown.`)];
}

const GONE = {deleted: 'deleted', expired: 'expired', nothing: 'has no copy'};
const hasAnswered = replica => ['ok', 'not-found'].includes(replica.state) && replica.holds !== 'unknown';
const written = ({holds, time}) => Boolean(time) && `${holds === 'deleted' ? 'deleted' : 'written'} ${moment(time)}`;

/** What the key holds: the copy that has all writes, or else the last one written. */
function keyShown(newest, title) {
  if (!newest) return marked('bad', 'No replica has answered, so nothing is known of this key.', 'p');
  if (newest.holds === 'nothing') return element('p', `There is no such key in database ${title}.`);
  if (newest.holds !== 'value') {
    return [element('p', newest.holds === 'deleted' ? 'This key was deleted.' : 'This key has expired.'),
            Boolean(newest.time) && small(written(newest))];
  }
  const facts = [newest.type, written(newest), newest.expires ? `expires ${moment(newest.expires)}` : 'does not expire'];
  return [small(facts.filter(Boolean).join(' · ')),
          newest.value instanceof Error ? refusal(newest.value)
            : newest.value == null ? note('The key is too large to show.') : valueShown(newest, SHOWN_ELEMENTS)];
}

// ---- replicas ----

function replicaBox(replica, differ, isAnyCurrent) {
  const head = [replica.address, small(`${replica.role} replica`)];
  if (!hasAnswered(replica)) {
    return element('li', head, marked('bad', replica.state === 'no-answer' ? 'did not answer' : 'cannot be read', 'p'));
  }
  const [level, age] = replica.current ? ['good', 'newest'] : ['warn', isAnyCurrent ? 'older' : 'concurrent'];
  return element('li', head, differ && marked(level, age, 'p'),
    replica.holds !== 'value' ? element('p', GONE[replica.holds])
      : replica.value === null ? note(`A ${replica.type} that is too large to show${replica.length > 0 ? `, with ${counted(replica.length, 'element')}` : ''}.`)
      : valueShown(replica, REPLICA_ELEMENTS),
    replica.state === 'ok' && small([written(replica), replica.siblings > 1 && counted(replica.siblings, 'sibling')]
      .filter(Boolean).join(' · ')),
    replica.state === 'ok' && small('digest ', code(replica.digest)));
}

function replicasSideBySide(replicas) {
  const answered = replicas.filter(hasAnswered);
  const homes = answered.filter(({role}) => role === 'home');
  const differs = some => new Set(some.map(({digest}) => digest)).size > 1;
  const isAnyCurrent = answered.some(({current}) => current);
  return [
    differs(homes) ? marked('warn', 'The home replicas differ. Hints, read repair or anti-entropy will make them equal.', 'p')
                   : homes.length > 0 && marked('good', 'The home replicas that answered agree.', 'p'),
    differs(answered) && !isAnyCurrent && note('Each lacks a write that another has. A read merges them, so it may differ from the value above.'),
    element('ul', {class: 'side-by-side copies'}, replicas.map(replica => replicaBox(replica, differs(answered), isAnyCurrent))),
  ];
}

// ---- siblings ----

/** The values of a string, or of one field or member, that were written without knowing each other. */
function conflicts(siblings) {
  const living = siblings.filter(({tombstone, type, value, expires}) =>
    tombstone === false && type !== 'list' && type !== 'set' && value !== null && !(expires && expires <= Date.now()));
  const name = ({type, element: which}) => type === 'ReJSON-RL' ? Symbol() : `${type} ${which}`; // its names repeat
  const groups = new Map();
  for (const sibling of living) {
    const key = name(sibling);
    groups.set(key, [...groups.get(key) ?? [], sibling]);
  }
  return [...groups.values()].filter(group => group.length > 1).flat();
}

function siblingTable(siblings) {
  const value = ({type, element: name, value: text}) => [Boolean(type) && small(type, ' ', code(name ?? '')), code([text].flat().join(' '))];
  return [
    note('These values were written concurrently. Plain commands read the newest.'),
    table(['Value', 'Written:whole', 'Dot'],
          siblings.slice(0, SHOWN_ELEMENTS).map(sibling => [value(sibling), moment(sibling.time), code(sibling.dot)])),
    siblings.length > SHOWN_ELEMENTS && note(`Only ${SHOWN_ELEMENTS} are shown. DYNSIBLINGS shows all.`),
  ];
}

// ---- the lookup ----

async function askAbout(key, database, type) {
  const selects = database !== '0' && database !== 'standalone';
  const query = [database !== '0' && `db=${urlBytes(database)}`, type && `type=${urlBytes(type)}`, `key=${urlBytes(key)}`];
  const replies = await ask(`lookup?${query.filter(Boolean).join('&')}`);
  const selected = selects ? replies.shift() : 'OK';
  if (selected instanceof Error) throw selected;
  return replies;
}

/** Looks the key up in the database of an <option>. Returns what to show, and its partition if that is known. */
async function lookUp(key, {value: database, text: title}) {
  const [list, replicas, siblings] = await askAbout(key, database);
  const answered = Array.isArray(replicas) ? replicas.filter(hasAnswered) : [];
  let newest = answered.find(({current}) => current) ?? answered.sort((a, b) => b.time - a.time)[0];
  if (newest?.holds === 'value' && newest.value === null) {
    const [value, length] = await askAbout(key, database, newest.type);
    newest = {...newest, value, length: typeof length === 'number' ? length : undefined};
  }
  const concurrent = Array.isArray(siblings) ? conflicts(siblings) : [];
  const part = (heading, id, reply, draw) => [element('h3', heading), element('div', {id},
    reply instanceof Error ? refusal(reply) : reply ? draw(reply) : note('The node sent no reply.'))];
  return {partition: list?.partition, content: [
    part('Value', 'value', replicas, () => keyShown(newest, title)),
    concurrent.length > 0 && part('Siblings', 'siblings', concurrent, siblingTable),
    part('Replicas', 'copies', replicas, replicasSideBySide), part('Preference list', 'places', list, preferenceList),
  ]};
}
