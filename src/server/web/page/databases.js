// The databases, joined from the lines that each member has in INFO databases.

const OFFERED_DATABASES = 16; // higher numbers are offered for a lookup if they are in use
const BEHIND_SHARE = 0.99; // a replica with fewer of the keys is marked

/** A database by its number at the port where applications use it. */
function databaseTitle(name, ports) {
  if (name === 'standalone') return `0 of standalone-port${ports.standalonePort ? ` ${ports.standalonePort}` : ''}`;
  return name === 'sharded' ? `0 of port ${ports.port}` : name;
}

/** For each member that has reported, by its id: its databases by their names. */
function readDatabaseLists({databases}) {
  const read = line => {
    const [name, fields = ''] = line.split(':');
    const {kind, keys, bytes, spread_keys = 0, spread_bytes = 0, used = -1, maxmemory = 0, policy, leader, replicas = ''} =
      Object.fromEntries(fields.split(',').map(pair => pair.split('=')));
    return [name, {kind, keys: Number(keys), bytes: Number(bytes), used: Number(used), limit: Number(maxmemory), policy,
                   spreadKeys: Number(spread_keys), spreadBytes: Number(spread_bytes), isLeader: leader === '1', ids: replicas.split('/')}];
  };
  return new Map(Array.isArray(databases) ? databases.map(({id, lines}) => [id, new Map(lines.map(read))]) : []);
}

function databaseNames(lists) {
  const rank = name => ({standalone: -2, sharded: -1})[name] ?? Number(name);
  return [...new Set([...lists.values()].flatMap(list => [...list.keys()]))].sort((a, b) => rank(a) - rank(b));
}

/** One database. The leader's copy counts, else the fullest. Shards that answer stand for the others. */
function joinDatabase(name, lists, {members, ring}) {
  const lines = [...lists.values()].filter(list => list.has(name)).map(list => list.get(name));
  const {kind, ids, limit, policy} = lines[0];
  const usage = {limit, policy, used: lines.every(line => line.used >= 0) ? Math.max(...lines.map(line => line.used)) : undefined};
  const copies = members.map(member => ({
    member, isHome: kind === 'sharded' ? member.partitions > 0 : ids.includes(member.id.slice(0, 12)),
    ...member.state === 'up' && lists.has(member.id) && {keys: 0, bytes: 0, ...lists.get(member.id).get(name)},
  })).filter(copy => copy.isHome || copy.keys > 0);
  const known = copies.filter(copy => copy.keys !== undefined);
  const shards = members.filter(member => member.partitions > 0 && member.state === 'up' && lists.has(member.id));
  const silent = members.filter(member => member.partitions > 0).length - shards.length;
  const ofShards = field => shards.length === 0 ? undefined
    : sum(shards.map(({id}) => lists.get(id).get(name)?.[field] ?? 0)) * ring.length / sum(shards.map(member => member.partitions));
  if (kind === 'sharded') return {name, kind, copies, ...usage, keys: ofShards('keys'), bytes: ofShards('bytes'), silent};
  const spreadKeys = ofShards('spreadKeys') ?? 0;
  const leader = known.find(copy => copy.isLeader);
  const {keys, bytes} = leader ?? known.sort((a, b) => b.keys - a.keys)[0] ?? {};
  const homesUp = ids.flatMap(id => members.filter(member => member.id.slice(0, 12) === id && member.state === 'up'));
  const hasMajority = 2 * homesUp.length > ids.length;
  return {name, kind, copies, ...usage, keys, bytes: bytes + (ofShards('spreadBytes') ?? 0), spreadKeys, silent: spreadKeys > 0 ? silent : 0,
          leader: leader?.member, next: hasMajority && homesUp[0], mayLag: !hasMajority};
}

function replicaLine({member, isHome, keys}, database) {
  const held = keys === undefined ? 'keys not known' : counted(keys, 'key');
  const [level, text] = member.state !== 'up' ? [STATE_LEVELS[member.state], member.state]
    : !isHome ? ['warn', `moving, has ${held}`]
    : database.mayLag ? ['warn', `${held}, may be behind`]
    : [keys >= BEHIND_SHARE * database.keys ? 'good' : 'warn', held];
  return element('div', `${member.address} `, marked(level, text));
}

const SPREAD_STATES = {whole: 'about to be spread', spreading: 'being spread', spread: 'spread', unspreading: 'being brought back'};

function prefixLine([, prefix, state, isHeld]) {
  const [level, text] = isHeld ? ['warn', `${SPREAD_STATES[state]}, commands held`] : [state === 'spread' ? 'good' : 'warn', SPREAD_STATES[state]];
  return element('div', prefix === '' ? 'all keys' : code(prefix), ' ', marked(level, text));
}

const rehearsalLine = ([text, commands, conflicts]) => marked(conflicts > 0 ? 'bad' : commands > 0 ? 'good' : 'warn', text, 'p');

/** What a limit counts is on one node. A database with keys on all nodes shows their sum too. */
function sizeCell({kind, bytes, spreadKeys, used, limit, policy}) {
  const isScattered = kind === 'sharded' || spreadKeys > 0;
  return [isScattered || used === undefined ? `~${size(bytes)}` : size(used),
          isScattered && used > 0 && small(`${size(used)} on the fullest node`),
          limit > 0 && small(`limit ${size(limit)}, ${policy}`)];
}

function databaseRow(database, ports, prefixes) {
  const {name, kind, keys, spreadKeys = 0, leader, next, copies, silent} = database;
  const own = prefixes.filter(([of]) => of === name);
  const down = copies.filter(({member}) => member.state !== 'up').length;
  return [
    databaseTitle(name, ports),
    [kind, own.map(prefixLine)],
    keys === undefined ? 'not known' : [count(keys + spreadKeys), spreadKeys > 0 && small(`${count(spreadKeys)} spread`), silent > 0 && small('estimated')],
    keys === undefined ? '–' : sizeCell(database),
    leader?.address ?? (next ? [next.address, small('first in line')] : kind === 'sharded' ? '–' : 'none'),
    kind !== 'sharded' ? copies.map(copy => replicaLine(copy, database))
      : [`spread over ${counted(copies.length, 'node')} `, down > 0 && marked('bad', `${down} not up`)],
  ];
}

/** Fills the choice of the lookup. The first option is chosen until the visitor chooses another. */
function offerDatabases(ports, used) {
  const numbers = Array.from({length: Math.min(ports.databases, OFFERED_DATABASES)}, (_, i) => String(i)).slice(1);
  const firsts = !ports.isSharded ? ['0']
    : [(ports.hasStandalone === 1 || used.includes('standalone')) && 'standalone', 'sharded'].filter(Boolean);
  const value = name => name === 'sharded' ? '0' : name === 'standalone' && !ports.hasStandalone ? '8193' : name;
  const chosen = byId('database').value;
  show('database', [...new Set([...firsts, ...numbers, ...used])].map(name =>
    element('option', {value: value(name)}, databaseTitle(name, ports))));
  if ([...byId('database').options].some(option => option.value === chosen)) byId('database').value = chosen;
}

function showDatabases(now) {
  const lists = readDatabaseLists(now);
  const names = databaseNames(lists);
  const refused = [now.databases, now.cluster].find(part => part instanceof Error);
  offerDatabases(now.ports, names);
  show('databases', refused ? refusal(refused) : names.length === 0 ? note('No database has keys yet.') : [
    table(['Database', 'Kind', 'Keys:number', 'Size:number', 'Master', 'Replicas'],
          names.map(name => databaseRow(joinDatabase(name, lists, now.cluster), now.ports, now.spread.prefixes))),
    now.spread.rehearsals.map(rehearsalLine),
    note('Each replica has all keys of its database, but for sharded and spread ones. The master runs the writes; ' +
         'an idle database has none until it needs one. A size is what a limit counts on the fullest node; with ~ it estimates one copy.')]);
}

/** The keys that a member really holds, of all databases; undefined: it has not said. */
function keysHeld(member, now) {
  const list = readDatabaseLists({databases: now.databases.filter?.(({id}) => id === member.id)}).get(member.id);
  return list && member.state === 'up' ? sum([...list.values()].map(({keys, spreadKeys}) => keys + spreadKeys)) : undefined;
}
