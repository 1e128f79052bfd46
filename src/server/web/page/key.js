// What a lookup has found: the replies of DYNPREFLIST, DYNREPLICAS VALUES and DYNSIBLINGS.

const SHOWN_FALLBACKS = 3;
const SHOWN_ELEMENTS = 100;
const REPLICA_ELEMENTS = 10; // in the box of one replica
const KEY_MOVES = 'ERR the key is being moved'; // see lookup.h

function preferenceList({partition, nodes}) {
  const shown = nodes.slice(0, nodes.filter(node => node.role === 'home').length + SHOWN_FALLBACKS);
  return [
    note(`Partition ${partition}.`),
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
  const rows = rowsOf(value).filter(row => row.length === columns.length && !row.includes(undefined)).slice(0, most); // the last may be cut off
  const which = ['hash', 'set'].includes(type) ? '' : 'the first ';
  return [table(columns, rows.map(row => row.map(cell => code(String(cell))))),
          length > rows.length && note(`Only ${which}${count(rows.length)} of ${count(length)} are shown.`)];
}

const GONE = {deleted: 'deleted', expired: 'expired', nothing: 'has no copy'};
const hasAnswered = replica => ['ok', 'not-found'].includes(replica.state) && replica.holds !== 'unknown';
const written = ({holds, time, mayHaveMoved}) =>
  Boolean(time) && `${holds === 'deleted' ? 'deleted' : mayHaveMoved ? 'written or moved' : 'written'} ${moment(time)}`;

/** How many fallback replicas may have a write that was not found. Only those that have one are in `replicas`.
 * While the node still takes a silent home replica to be up, it may be wrong about any of them. */
function silentFallbacks(replicas, nodes) {
  const answered = new Set(replicas.filter(hasAnswered).map(({node}) => node));
  const silent = nodes.filter(({node}) => !answered.has(node));
  const isViewOld = silent.some(({role, state}) => role === 'home' && state === 'up');
  return silent.filter(({role, state}) => role === 'fallback' && (isViewOld || state !== 'up')).length;
}

/** An acknowledged write is on W nodes, and may be on none but those that are silent. In a sloppy quorum any node counts.
 * Without the preference list, a single silent home replica is enough for doubt. */
function turnout(replicas, {writeQuorum, isSloppy, nodes}) {
  const homes = replicas.filter(({role}) => role === 'home');
  const answers = homes.filter(hasAnswered).length;
  const silent = homes.length - answers;
  const text = `${answers} of ${counted(homes.length, 'home replica')} answered`;
  const hasQuorum = 2 * answers > homes.length && silent < (writeQuorum ?? Infinity);
  const unheard = silent + (isSloppy ? silentFallbacks(replicas, nodes) : 0);
  return {text, hasQuorum, unheard, isComplete: silent === 0, isSure: hasQuorum && unheard < (writeQuorum ?? 1)};
}

function doubtShown({text, hasQuorum, unheard}) {
  return element('div', {id: 'no-quorum'}, hasQuorum
    ? marked('warn', `This may be out of date: ${counted(unheard, 'node')} did not answer, and may have accepted a newer write meanwhile.`, 'p')
    : marked('bad', `Only ${text}, which is no quorum. The others may have newer writes, also acknowledged ones.`, 'p'));
}

/** What the key holds: the copy that has all writes, or else the last one written. */
function keyShown(newest, title, isSure) {
  if (!newest) return marked('bad', 'No replica has answered, so nothing is known of this key.', 'p');
  if (newest.holds === 'nothing') return element('p', isSure ? `There is no such key in database ${title}.` : 'No replica that answered has this key. The others may.');
  if (newest.holds !== 'value') {
    return [element('p', `${isSure ? 'This key' : 'The copy that was found'} ${newest.holds === 'deleted' ? 'was deleted' : 'has expired'}.`),
            Boolean(newest.time) && small(written(newest))];
  }
  const facts = [newest.type, written(newest), newest.expires ? `expires ${moment(newest.expires)}` : 'does not expire'];
  return [small(facts.filter(Boolean).join(' · ')),
          newest.value instanceof Error ? refusal(newest.value)
            : newest.value == null ? note('The key is too large to show.') : valueShown(newest, SHOWN_ELEMENTS)];
}

// ---- replicas ----

function replicaBox(replica, differ, isAnyCurrent, isSure) {
  const head = [replica.address, small(`${replica.role} replica`)];
  if (!hasAnswered(replica)) {
    return element('li', head, marked('bad', replica.state === 'no-answer' ? 'did not answer' : 'cannot be read', 'p'));
  }
  const [level, age] = replica.current ? isSure ? ['good', 'newest'] : ['warn', 'newest that was found'] : ['warn', isAnyCurrent ? 'older' : 'concurrent'];
  return element('li', head, differ && marked(level, age, 'p'),
    replica.holds !== 'value' ? element('p', GONE[replica.holds])
      : replica.value === null ? note(`A ${replica.type} that is too large to show${replica.length > 0 ? `, with ${counted(replica.length, 'element')}` : ''}.`)
      : valueShown(replica, REPLICA_ELEMENTS),
    replica.state === 'ok' && small([written(replica), replica.siblings > 1 && counted(replica.siblings, 'sibling')]
      .filter(Boolean).join(' · ')),
    replica.state === 'ok' && small('digest ', code(replica.digest)));
}

function replicasSideBySide(replicas, {text, isComplete, hasQuorum, isSure}) {
  const answered = replicas.filter(hasAnswered);
  const homes = answered.filter(({role}) => role === 'home');
  const differs = some => new Set(some.map(({digest}) => digest)).size > 1;
  const isAnyCurrent = answered.some(({current}) => current);
  return [
    !hasQuorum ? marked('bad', `Only ${text}.`, 'p')
      : differs(homes) ? marked('warn', 'The home replicas differ. Hints, read repair or anti-entropy will make them equal.', 'p')
      : !isSure ? marked('warn', `${text}. These agree, but may lack a write.`, 'p')
      : marked('good', isComplete ? 'All home replicas agree.' : `${text}, and these agree.`, 'p'),
    differs(answered) && !isAnyCurrent && note('Each lacks a write that another has. A read merges them, so it may differ from the value above.'),
    element('ul', {class: 'side-by-side copies'}, replicas.map(replica => replicaBox(replica, differs(answered), isAnyCurrent, isSure))),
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

/** `name`: 'old' or 'new', for a key that is being moved. */
async function askAbout({key, database, name}, type) {
  const selects = database !== '0' && database !== 'standalone';
  const query = [database !== '0' && `db=${urlBytes(database)}`, type && `type=${urlBytes(type)}`, name && `name=${name}`,
                 `key=${urlBytes(key)}`];
  const replies = await ask(`lookup?${query.filter(Boolean).join('&')}`);
  const selected = selects ? replies.shift() : 'OK';
  if (selected instanceof Error) throw selected;
  return replies;
}

/** True if a replica's sample has less than the page would show. */
const isShort = ({type, value, length}) =>
  value === null || Boolean(ELEMENTS[type]) && ELEMENTS[type][1](value).length < Math.min(length, SHOWN_ELEMENTS);

/** Reads the value as a client would. If that is refused, the replica's sample is better than nothing. */
async function readMore(question, newest) {
  const replies = await askAbout(question, newest.type);
  const length = typeof replies[0] === 'number' ? replies.shift() : undefined;
  const [value] = replies;
  return (value == null || !isGiven(value)) && newest.value !== null ? newest : {...newest, value, length};
}

/** What the replicas of one name of the key have. */
async function survey(question) {
  const replies = await askAbout(question);
  const [list, replicas, siblings] = replies;
  const listed = Array.isArray(replicas) ? replicas : [];
  for (const replica of listed) replica.mayHaveMoved = list.mayHaveMoved;
  const answered = listed.filter(hasAnswered);
  const newest = answered.find(({current}) => current) ?? answered.sort((a, b) => b.time - a.time)[0];
  return {question, list, replicas, siblings, listed, newest, votes: turnout(listed, list ?? {}),
          isMoving: replies.some(reply => reply instanceof Error && reply.message === KEY_MOVES)};
}

/** A key that is being spread or brought back has its value under the old name for as long as that has one. */
async function find(question) {
  const found = await survey(question);
  if (!found.isMoving) return found;
  const old = await survey({...question, name: 'old'});
  if (old.listed.length === 0 || old.newest?.holds === 'value') return old;
  const moved = await survey({...question, name: 'new'});
  return moved.newest?.holds === 'nothing' && moved.votes.isSure ? old : moved;
}

/** Looks the key up in the database of an <option>. Returns what to show, and its partition if that is known. */
async function lookUp(key, option) {
  if (!option) throw new Error('The node has not listed its databases yet. Try again when it answers.');
  const {value: database, text: title} = option;
  const found = await find({key, database});
  const {question, list, replicas, siblings, listed, votes} = found;
  const isUnmoved = question.name === 'old' && found.newest?.holds === 'value';
  const needsMore = votes.hasQuorum && !isUnmoved && found.newest.holds === 'value' && isShort(found.newest);
  const newest = needsMore ? await readMore(question, found.newest) : found.newest;
  const concurrent = Array.isArray(siblings) ? conflicts(siblings) : [];
  const part = (heading, id, reply, draw) => [element('h3', heading), element('div', {id},
    reply instanceof Error ? refusal(reply) : reply ? draw(reply) : note('The node sent no reply.'))];
  return {partition: list?.partition, content: [
    element('p', {id: 'asked'}, key === '' ? 'The empty key' : code(key), ` in database ${title}`, small(`Looked up at ${moment(Date.now())}`)),
    isUnmoved && note('Its prefix is being moved to other nodes. These are the replicas from before the move.'),
    listed.length > 0 && !votes.isSure && doubtShown(votes),
    part('Value', 'value', replicas, () => keyShown(newest, title, votes.isSure)),
    concurrent.length > 0 && part('Siblings', 'siblings', concurrent, siblingTable),
    part('Replicas', 'copies', replicas, () => replicasSideBySide(replicas, votes)),
    part('Preference list', 'places', list, preferenceList),
  ]};
}
