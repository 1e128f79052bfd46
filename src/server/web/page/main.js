// The page: asks for the figures every two seconds, and shows them.

const PERIOD_MS = 2000;
const KEPT_SAMPLES = 31; // a minute
const CPU_SAMPLES = 5; // over which a member's processor time is averaged
const SLOW_CHARACTERS = 120; // of one command in the slow log
const MEMBER_COLOURS = 6;
const SILENT_MS = 3000; // the node itself waits half as long for the other members

const state = {
  samples: [], // the answers of the last minute, the oldest first
  ring: [], // for each partition its home replicas
  chosen: null, // the id of the member that stands out in the ring
  lookups: 0, // how many were begun: only the last one is shown
  refreshing: false, // the figures have been asked for, and have not come yet
  rights: null, // changes with those of the visitor
  isLockedOut: false, // the login was refused
};

const reportOf = (member, {reports}) => isGiven(reports) ? reports.find(({id}) => id === member.id) : undefined;

/** The sum of a figure over the members that have told it, and how many these are. */
function total({reports}, figure) {
  const told = isGiven(reports) ? reports.map(report => report[figure]).filter(value => value >= 0) : [];
  return [sum(told), told.length];
}

// ---- the summary ----

function showFigures(now) {
  const {node, cluster} = now;
  const self = cluster.members?.find(member => member.index === 0)?.address ?? location.hostname;
  show('viewpoint', `As ${self} sees it`,
       isGiven(node) && ` · Redynamo ${node.redynamo_version} · running for ${duration(node.uptime_in_seconds)}`);
  if (!isGiven(node)) return show('figures');
  const rates = state.samples.map(sample => total(sample, 'instantaneous_ops_per_sec')[0]);
  const [clients, tellers] = total(now, 'connected_clients');
  const scope = tellers < node.members ? `${tellers} of ${node.members} nodes` : 'all nodes';
  const figure = (name, value, detail) => element('div', element('dt', name), element('dd', value, detail));
  show('name', node.cluster_name);
  show('figures',
    figure('Members up', `${node.members_up} of ${node.members}`,
           small(`N=${node.replication_factor} R=${node.read_quorum} W=${node.write_quorum}`)),
    figure(`Commands/s on ${scope}`, count(rates.at(-1)), bars([...Array(KEPT_SAMPLES - rates.length).fill(0), ...rates])),
    figure(`Clients of ${scope}`, count(clients), small(`${count(node.connected_clients)} here, of at most ${count(node.maxclients)}`)),
    figure('Keys on this node', count(node.keys), small(`${size(node.store_bytes)} on disk`)),
    figure('Free disk of this node', size(node.disk_available_bytes), small(`of ${size(node.disk_total_bytes)}`)),
    figure('Memory of this node', size(node.used_memory_rss), small(`${size(node.store_cache_bytes)} of cache`)),
    figure('Hints on this node', count(node.hints_pending),
           small(node.hints_pending > 0 ? `oldest: ${duration(node.hints_oldest_ms)}` : 'writes kept for other nodes')));
}

// ---- the cluster ----

/** The cells of a member's load. It uses processor time also for the clients of other members. */
function loadCells(member) {
  const [then, now] = [state.samples.slice(-CPU_SAMPLES)[0], state.samples.at(-1)];
  const [before, report] = [reportOf(member, then), reportOf(member, now)];
  if (!(report?.connected_clients >= 0)) return ['–', '–'];
  const busyMs = report.used_cpu_ms - before?.used_cpu_ms;
  return [[count(report.instantaneous_ops_per_sec), small(counted(report.connected_clients, 'client'))],
          [then !== now && busyMs >= 0 ? `${count(100 * busyMs / (now.at - then.at))}%` : '…', small(`${size(report.used_memory_rss)} RAM`)]];
}

function memberRow(member, members, earlier) {
  const times = recentTimes(member.times, earlier.cluster.members?.find(({id}) => id === member.id)?.times);
  const colour = (member.number - 1) % (members.length > MEMBER_COLOURS ? 2 : MEMBER_COLOURS);
  const keys = keysHeld(member, state.samples.at(-1));
  const details = [member.id.slice(0, 8), member.zone, member.index === 0 && 'this node'];
  return [
    element('div', {class: 'member'},
      element('button', {id: `member-${member.id}`, class: `colour${colour}`, value: member.id,
                         'aria-pressed': member.id === state.chosen,
                         'aria-label': `${member.number}: show the partitions of ${member.address}`}, member.number),
      element('div', member.address, small(details.filter(Boolean).join(' · ')))),
    [marked(STATE_LEVELS[member.state], member.state), member.status !== 'member' && small(member.status),
     member.state !== 'up' && small(`silent for ${duration(member.heardMs / 1000)}`)],
    [keys === undefined ? '–' : count(keys), small(counted(member.partitions, 'partition'))],
    ...loadCells(member),
    [count(member.hints), member.hints > 0 && small(`${size(member.hintBytes)}, ${duration(member.hintAgeMs / 1000)} old`)],
    member.state === 'up' && sum(times) > 0 ? [percentile(times, 0.5), small(`p99 ${percentile(times, 0.99)}`)] : '–',
  ];
}

function showRegions({cluster: {regions = []}}) {
  show('regions', regions.length > 0 && table(
    ['Region', 'Members up:number', 'Replicas:number', 'Round trip:number', 'Behind:number'],
    regions.map(region => [[region.name, region.isOwn === 1 && small('this region')],
                           `${region.membersUp} of ${region.members}`, count(region.replicas),
                           region.roundTripUs > 0 ? duration(region.roundTripUs / 1e6) : '–',
                           region.behindMs > 0 ? duration(region.behindMs / 1000) : '–'])));
}

function showRing() {
  const partition = byId('partition').valueAsNumber;
  const holders = state.ring[partition]?.map(member => member.address).join(', ');
  show('holders', holders ? `Partition ${partition} is on ${holders}.`
                          : 'Each track is one home replica of the partitions, the first one innermost. Offline members are striped.');
  if (state.ring.length > 0) {
    drawRing(byId('ring'), state.ring, {byMember: byId('order').value === 'member', chosen: state.chosen, partition});
  }
}

function showCluster({cluster}, earlier) {
  if (!isGiven(cluster)) {
    state.ring = [];
    byId('ring').width = 0;
    for (const id of ['coverage', 'members']) show(id, refusal(cluster));
    return;
  }
  const members = cluster.members.sort((a, b) => a.address.localeCompare(b.address, 'en', {numeric: true}));
  const byIndex = new Map(members.map((member, i) => [member.index, Object.assign(member, {number: i + 1})]));
  const isCalm = member => member.state === 'up' && member.status === 'member';
  // In a list that scrolls, those that need attention come first.
  const listed = members.length > MEMBER_COLOURS ? [...members].sort((a, b) => isCalm(a) - isCalm(b)) : members;
  state.ring = cluster.ring.map(homes => homes.map(index => byIndex.get(index)).filter(Boolean));
  if (!members.some(({id}) => id === state.chosen)) state.chosen = null;
  show('members', table(['Member', 'State:whole', 'Keys:number', 'Commands/s:number', 'CPU:number', 'Hints:number', 'Answers in:number'],
                        listed.map(member => memberRow(member, members, earlier))));
  show('coverage', state.ring[0].length > 0 ? coverage(state.ring) : note('This node does not know the ring yet.'));
  byId('partition').max = state.ring.length - 1;
  showRing();
}

// ---- this node's work ----

function showRepairs({node}, earlier) {
  const counters = {hints_delivered: 'Hints delivered', read_repairs: 'Read repairs',
                    antientropy_exchanges: 'Comparisons of replicas', antientropy_keys_repaired: 'Keys repaired by them'};
  show('repairs', !isGiven(node) ? refusal(node) : table(['On this node', 'Lately:number', 'In all:number'],
    Object.entries(counters).map(([field, name]) => [name, `+${count(node[field] - earlier.node[field])}`, count(node[field])])));
}

function showLatency({node}, earlier) {
  if (!isGiven(node)) return show('latency', refusal(node));
  const commands = Object.entries(node.commands).sort(([, a], [, b]) => sum(b) - sum(a));
  show('latency', commands.length === 0 ? note('No command has been run yet.') : [
    table(['Command', 'Calls:number', 'Median:number', 'p99:number', '16 µs to 4 s'], commands.map(([name, buckets]) => {
      const times = recentTimes(buckets, earlier.node.commands[name]);
      return [code(name), count(sum(buckets)), percentile(times, 0.5), percentile(times, 0.99), bars(times)];
    })),
    note('Times are those of the last minute, or since the start where a command has not been run lately.')]);
}

function showSlow({slow}) {
  const cut = text => text.length > SLOW_CHARACTERS ? `${text.slice(0, SLOW_CHARACTERS).toWellFormed()}…` : text;
  show('slow', !isGiven(slow) ? refusal(slow) : slow.length === 0 ? note('The slow log is empty.') : [
    slow.length > slow.entries.length &&
      note(`Only the newest ${slow.entries.length} of ${count(slow.length)} are shown. SLOWLOG GET -1 shows all.`),
    table(['Command', 'Client', 'Took:number', 'When:number'], slow.entries.map(([, seconds, tookUs, words, address, name]) =>
      [code(cut(words.join(' '))), [address, small(name)], duration(tookUs / 1e6),
       moment(1000 * seconds).split(' ').reverse().map((part, i) => i ? small(part) : part)]))]);
}

// ---- the loop, and the controls ----

function showAll() {
  const [earlier, now] = [state.samples[0], state.samples.at(-1)];
  for (const part of [showFigures, showCluster, showDatabases, showMoves, showRegions, showRepairs, showLatency, showSlow, showHotKeys]) {
    part(now, earlier);
  }
}

const isPaused = () => byId('pause').getAttribute('aria-pressed') === 'true';

/** Says that the figures are no longer current, and why. */
function showStale(level, text, detail) {
  const last = state.samples.at(-1);
  showHeadline(level, text, element('p', detail),
               Boolean(last) && element('p', `The figures below are from ${moment(last.at)}.`));
  document.querySelector('main').classList.add('stale');
}

/** Keys and values must not stay on the screen, and each further try would be a failed login. */
function lockOut() {
  Object.assign(state, {isLockedOut: true, samples: [], lookups: state.lookups + 1});
  removeEventListener('resize', showRing);
  for (const part of document.querySelectorAll('main > :not(#verdict)')) part.remove();
  byId('pause').hidden = true;
  showHeadline('bad', 'This node refuses the login.', element('p', 'Reload the page to log in again.'));
}

/** What was shown under other rights goes, also while updates are paused. */
function followRights({rights}) {
  if (state.rights !== null && rights !== state.rights) {
    state.lookups++;
    for (const id of ['found', 'slow', 'hot']) show(id);
  }
  state.rights = rights;
}

function showFailure(error) {
  if (error.status === 401 || state.isLockedOut) return lockOut();
  if (error.status === 403) followRights({rights: 'none'});
  doubtPast();
  if (isPaused()) return;
  if (error.status) return showStale('bad', 'This node does not give its figures.', error.message);
  showStale('bad', NO_ANSWER, NO_ANSWER_ADVICE);
}

function showSample(sample, problems) {
  const previous = state.samples.at(-1) ?? sample;
  const isSameRun = old => old.node.run_id === sample.node.run_id;
  if (!isSameRun(previous)) noteRestart();
  sample.at = Date.now();
  state.samples = [...state.samples.filter(old => isSameRun(old) && sample.at - old.at < KEPT_SAMPLES * PERIOD_MS), sample]
    .slice(-KEPT_SAMPLES);
  document.querySelector('main').classList.remove('stale');
  showAll();
  if (!isGiven(problems)) {
    doubtPast();
    return showHeadline('warn', 'Problems are not shown.', element('p', problems.message));
  }
  showProblems(problems, isSameRun(previous) &&
    ['quorum_failures_read', 'quorum_failures_write'].some(field => sample.node[field] > previous.node[field]));
}

/** One request follows the other, so that a wrong password is tried only once. */
async function refresh() {
  const silence = setTimeout(() => showFailure({}), SILENT_MS);
  let problems, sample;
  try {
    if (!isPaused()) [problems] = await ask('problems').catch(error => error.status > 401 ? [error] : Promise.reject(error));
    [sample] = await ask('status');
  } catch (error) {
    return showFailure(error);
  } finally {
    clearTimeout(silence);
  }
  if (state.isLockedOut) return;
  followRights(sample);
  if (problems && !isPaused()) showSample(sample, problems);
}

/** It goes on in a hidden tab, whose title is still seen, and in a pause, to notice a loss of rights. */
async function keepRefreshing() {
  if (state.isLockedOut) return;
  setTimeout(keepRefreshing, PERIOD_MS);
  if (state.refreshing) return;
  state.refreshing = true;
  await refresh().finally(() => { state.refreshing = false; });
}

byId('pause').addEventListener('click', ({target}) => {
  target.setAttribute('aria-pressed', !isPaused());
  if (isPaused()) showStale('warn', 'Updates are paused.', 'The state of the cluster is not known.');
});

byId('members').addEventListener('click', ({target}) => {
  if (!target.matches('button')) return;
  state.chosen = target.value === state.chosen ? null : target.value;
  showCluster(state.samples.at(-1), state.samples[0]);
});

byId('lookup').addEventListener('submit', async event => {
  event.preventDefault();
  const number = ++state.lookups;
  show('found', element('h3', 'Looking…'));
  const {content, partition} = await lookUp(byId('key').value, byId('database').selectedOptions[0])
    .catch(error => error.status === 401 ? (lockOut(), {}) : {content: marked('bad', error.message, 'h3')});
  if (number !== state.lookups) return;
  show('found', content);
  byId('partition').value = partition ?? '';
  showRing();
});

for (const id of ['order', 'partition']) byId(id).addEventListener('input', showRing);
addEventListener('resize', showRing);
keepRefreshing();
