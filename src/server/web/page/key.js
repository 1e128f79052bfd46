// What a lookup has found: the replies of DYNPREFLIST, DYNREPLICAS and DYNSIBLINGS.

const SHOWN_FALLBACKS = 3;
const SHOWN_SIBLINGS = 100;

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

function replicasSideBySide(replicas) {
  const states = {ok: ['good', 'has a copy'], 'not-found': ['warn', 'has no copy'],
                  failed: ['bad', 'cannot read it'], 'no-answer': ['bad', 'did not answer']};
  const answered = replicas.filter(({role, state}) => role === 'home' && ['ok', 'not-found'].includes(state));
  const versions = [...new Set(replicas.filter(({state}) => state === 'ok').map(({digest}) => digest))];
  return [
    new Set(answered.map(({digest}) => digest)).size > 1
      ? marked('warn', 'The home replicas differ. Hints, read repair or anti-entropy will make them equal.', 'p')
      : answered.length > 0 && marked('good', 'The home replicas that answered agree.', 'p'),
    element('ul', {class: 'side-by-side'}, replicas.map(replica => element('li',
      replica.address, small(`${replica.role} replica`), marked(...states[replica.state], 'p'),
      replica.state === 'ok' && element('dl',
        element('dt', `Version ${versions.indexOf(replica.digest) + 1}, ${counted(replica.siblings, 'sibling')}`),
        element('dd', code(replica.digest)), element('dt', 'Version vector'), element('dd', code(replica.clock)))))),
  ];
}

function siblingValue({tombstone, type, element: name, value}) {
  if (tombstone) return 'deleted';
  return [Boolean(type) && small(type, typeof name === 'string' && [' ', code(name)]),
          value === null ? 'expired' : code([value ?? '…'].flat().join(' '))];
}

/** The last of them lacks fields if the reply was cut off. */
function siblingTable(siblings) {
  if (siblings.length === 0) return note('There is no such key.');
  return [
    table(['Value', 'Written:whole', 'Expires:whole', 'Dot'], siblings.slice(0, SHOWN_SIBLINGS).map(sibling => [
      siblingValue(sibling), sibling.time ? moment(sibling.time) : '…',
      sibling.expires === null ? 'never' : sibling.expires ? moment(sibling.expires) : '…', code(sibling.dot ?? '')])),
    siblings.length > SHOWN_SIBLINGS && note(`Only the first ${SHOWN_SIBLINGS} are shown. DYNSIBLINGS shows all.`),
  ];
}

/** Looks the key up. Returns what to show, and its partition if that is known. */
async function lookUp(key, database) {
  const selects = Number(database) !== 0;
  const replies = await ask(`lookup?${selects ? `db=${urlBytes(database)}&` : ''}key=${urlBytes(key)}`);
  const selected = selects ? replies.shift() : 'OK';
  if (selected instanceof Error) throw selected;
  const [list, replicas, siblings, goodbye] = replies;
  const part = (title, reply, draw) => [element('h3', title),
    reply instanceof Error ? refusal(reply) : reply ? draw(reply) : note('The node sent no reply.')];
  return {partition: list?.partition, content: [
    part('Preference list', list, preferenceList), part('Replicas', replicas, replicasSideBySide),
    part('Siblings', siblings, siblingTable),
    Array.isArray(siblings) && !goodbye && note('The key is too large to show in full. DYNSIBLINGS shows all.'),
  ]};
}
