// The page: asks for the figures every two seconds, and shows them.

const PERIOD_MS = 2000;
const KEPT_SAMPLES = 31; // a minute
const MEMBER_COLOURS = 6;
const BEHIND_MS = 10000; // from so much on the verdict names a region
const NAMED_MEMBERS = 3; // in one sentence of the verdict

const state = {
  samples: [], // the answers of the last minute, the oldest first
  ring: [], // for each partition its home replicas
  chosen: null, // the id of the member that stands out in the ring
  mostLeft: new Map(), // for each transfer: the most partitions that it had left
  lookups: 0, // how many were begun: only the last one is shown
  refreshing: false, // the figures have been asked for, and have not come yet
};

const isGiven = part => !(part instanceof Error);

/** How much a counter of INFO has grown per second between two samples. */
function rate(field, from, to) {
  return from === to ? 0 : Math.max(to.node[field] - from.node[field], 0) / (to.at - from.at) * 1000;
}

// ---- the summary ----

function naming(members, one, many) {
  const names = members.slice(0, NAMED_MEMBERS).map(member => member.address).join(', ');
  const more = members.length > NAMED_MEMBERS ? ` and ${members.length - NAMED_MEMBERS} more` : '';
  return members.length > 0 && `${names}${more} ${members.length === 1 ? one : many}.`;
}

/** What needs attention, the worst first. A part that was refused has no fields, and adds nothing. */
function problems(now, earlier) {
  const {node, cluster: {members = [], regions = []}} = now;
  const having = word => members.filter(member => member.state === word || member.status === word);
  const grows = (...fields) => fields.some(field => rate(field, earlier, now) > 0);
  return [
    ['bad', node.cluster_open === 0 && 'This node does not serve requests. Its log says why.'],
    ['bad', node.store_writable === 0 && 'The disk of this node takes no writes.'],
    ['bad', node.disk_full === 1 && 'The disk of this node is full. It accepts only writes that remove data.'],
    ['bad', node.maxmemory_full === 1 && 'This node is above maxmemory and has nothing to evict. Writes that add data get -OOM.'],
    ...regions.map(region => ['bad', region.membersUp === 0 && `Region ${region.name} is cut off, or down.`]),
    ['bad', naming(having('down'), 'is down', 'are down')],
    ['bad', grows('quorum_failures_read', 'quorum_failures_write') &&
            'In the last minute requests failed because too few replicas answered.'],
    ['warn', naming(having('suspect'), 'is slow or not responding', 'are slow or not responding')],
    ...regions.map(region => ['warn', region.behindMs >= BEHIND_MS &&
                                      `Region ${region.name} is ${duration(region.behindMs / 1000)} behind.`]),
    ['warn', members.length === 0 && node.members_up < node.members && 'Not all members are up.'],
    ['warn', node.replicas_changing === 1 && `The replicas are changing to ${node.replicas}. ` +
             `Step: ${node.replicas_step}, waiting for node ${node.replicas_waits_for.slice(0, 8)}.`],
    ['warn', node.strict_without_vote && `This node has no vote yet in strict database ${node.strict_without_vote}. ` +
             'It gets one when all other home replicas are online.'],
    ['warn', node.disk_full === 0 && node.disk_available_bytes < node.disk_total_bytes / 10 &&
             'Less than a tenth of the disk of this node is left for new data.'],
    ['warn', node.store_errors + node.corrupt_rows > 0 && 'The disk of this node has had errors. See its log.'],
    ['warn', grows('hints_dropped', 'hints_refused') && 'Hints are being dropped or refused. See max-hints.'],
    ['warn', node.slow_disk === 1 && 'The disk of this node is much slower than those of the others.'],
    ['warn', node.slow_network === 1 && 'The network of this node is much slower than that of the others.'],
    ['warn', node.stepped_down === 1 && 'This node has stepped down for SENTINEL FAILOVER. SENTINEL FAILBACK undoes that.'],
    ['warn', node.clocks_wrong > 0 && `The clock of ${counted(node.clocks_wrong, 'member')} is a second or more off.`],
    ['warn', node.tls_certificate_renewal_due === 1 && 'The TLS certificate expires soon, or has expired.'],
  ].filter(([, text]) => text);
}

function showVerdict(now, earlier) {
  const {node, cluster: {members = []}} = now;
  const found = problems(now, earlier).map(([level, text]) => marked(level, text, 'p'));
  const total = node.members ?? members.length;
  const calm = total === 0 ? refusal(node)
                           : marked('good', total === 1 ? 'The only member is up.' : `All ${total} members are up.`, 'p');
  const news = [
    naming(members.filter(member => member.status === 'joining'), 'is joining', 'are joining'),
    naming(members.filter(member => member.status === 'leaving'), 'is leaving', 'are leaving'),
    node.cluster_born === 0 && 'The first write will found the cluster.',
  ];
  show('verdict', found.length > 0 ? found : calm, news.map(text => text && element('p', text)));
}

function showFigures(now) {
  const {node, cluster} = now;
  const self = cluster.members?.find(member => member.index === 0)?.address ?? location.hostname;
  show('viewpoint', `As ${self} sees it`,
       isGiven(node) && ` · Redynamo ${node.redynamo_version} · running for ${duration(node.uptime_in_seconds)}`,
       Boolean(node.strict_databases) && ` · strict databases: ${node.strict_databases}`);
  if (!isGiven(node)) return show('figures');
  const rates = state.samples.slice(1).map((sample, i) => rate('total_commands_processed', state.samples[i], sample));
  const figure = (name, value, detail) => element('div', element('dt', name), element('dd', value, detail));
  document.title = `${node.cluster_name}: ${node.members_up} of ${node.members} up`;
  show('name', node.cluster_name);
  show('figures',
    figure('Members up', `${node.members_up} of ${node.members}`,
           small(`N=${node.replication_factor} R=${node.read_quorum} W=${node.write_quorum}`)),
    figure('Commands a second', rates.length > 0 ? count(rates.at(-1)) : '…',
           bars([...Array(KEPT_SAMPLES - 1 - rates.length).fill(0), ...rates])),
    figure('Clients', count(node.connected_clients), small(`of at most ${count(node.maxclients)}`)),
    figure('Keys on this node', count(node.keys), small(`${size(node.store_bytes)} on disk`)),
    figure('Free disk space', size(node.disk_available_bytes), small(`of ${size(node.disk_total_bytes)}`)),
    figure('Memory', size(node.used_memory_rss), small(`${size(node.store_cache_bytes)} of cache`)),
    figure('Hints', count(node.hints_pending),
           small(node.hints_pending > 0 ? `oldest: ${duration(node.hints_oldest_ms)}` : 'nobody lags behind')));
}

// ---- the cluster ----

function memberRow(member, members, earlier) {
  const times = recentTimes(member.times, earlier.cluster.members?.find(({id}) => id === member.id)?.times);
  const colour = (member.number - 1) % (members.length > MEMBER_COLOURS ? 2 : MEMBER_COLOURS);
  const details = [member.id.slice(0, 8), member.zone, member.index === 0 && 'this node'];
  return [
    element('div', {class: 'member'},
      element('button', {id: `member-${member.id}`, class: `colour${colour}`, value: member.id,
                         'aria-pressed': member.id === state.chosen,
                         'aria-label': `${member.number}: show the partitions of ${member.address}`}, member.number),
      element('div', member.address, small(details.filter(Boolean).join(' · ')))),
    [marked(STATE_LEVELS[member.state], member.state), member.status !== 'member' && small(member.status),
     member.state !== 'up' && small(`silent for ${duration(member.heardMs / 1000)}`)],
    [count(member.partitions), small(`${Math.round(100 * member.partitions / state.ring.length)}%`)],
    [count(member.hints), member.hints > 0 && small(`${size(member.hintBytes)}, ${duration(member.hintAgeMs / 1000)} old`)],
    member.state === 'up' && sum(times) > 0 ? [percentile(times, 0.5), small(`p99 ${percentile(times, 0.99)}`)] : '–',
  ];
}

/** A partition that has moved leaves the list, so progress is measured against the most that were seen. */
function showTransfers({members, bytesPerSecond, secondsLeft}) {
  const transfers = members.flatMap(member => [[`from ${member.address}`, member.in], [`to ${member.address}`, member.out]])
    .filter(([, left]) => left.partitions > 0);
  state.mostLeft = new Map(transfers.map(([way, left]) => [way, Math.max(left.partitions, state.mostLeft.get(way) ?? 0)]));
  show('transfers', transfers.length === 0 ? note('No partition is moving to or from this node.') : [
    table(['Member', 'Partitions left:number'], transfers.map(([way, left]) => {
      const max = state.mostLeft.get(way);
      return [[way, element('progress', {max, value: max - left.partitions, 'aria-label': 'Moved since this page was opened'})],
              [count(left.partitions), left.keys > 0 && small(counted(left.keys, 'key'))]];
    })),
    note(`${size(bytesPerSecond)} a second${secondsLeft > 0 ? `, about ${duration(secondsLeft)} left` : ''}`)]);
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
    for (const id of ['coverage', 'members', 'transfers']) show(id, refusal(cluster));
    return;
  }
  const members = cluster.members.sort((a, b) => a.address.localeCompare(b.address, 'en', {numeric: true}));
  const byIndex = new Map(members.map((member, i) => [member.index, Object.assign(member, {number: i + 1})]));
  const isCalm = member => member.state === 'up' && member.status === 'member';
  // In a list that scrolls, those that need attention come first.
  const listed = members.length > MEMBER_COLOURS ? [...members].sort((a, b) => isCalm(a) - isCalm(b)) : members;
  state.ring = cluster.ring.map(homes => homes.map(index => byIndex.get(index)).filter(Boolean));
  if (!members.some(({id}) => id === state.chosen)) state.chosen = null;
  show('members', table(['Member', 'State:whole', 'Partitions:number', 'Hints:number', 'Answers in:number'],
                        listed.map(member => memberRow(member, members, earlier))));
  show('coverage', state.ring[0].length > 0 ? coverage(state.ring) : note('This node does not know the ring yet.'));
  byId('partition').max = state.ring.length - 1;
  showTransfers(cluster);
  showRing();
}

// ---- this node's work ----

function recovery({recovery: kind, recovery_percent: percent, recovery_keys_per_second: rate, recovery_seconds_left: seconds}) {
  const work = {rebuild: 'Rebuilding this node', hints: 'Delivering hints', repair: 'Repairing many keys'}[kind];
  if (!work) return false;
  const figures = [percent >= 0 && `${percent}% done`, `${counted(rate, 'key')} a second`, seconds > 0 && `about ${duration(seconds)} left`];
  return note(`${work}: ${figures.filter(Boolean).join(', ')}`);
}

function showRepairs({node}, earlier) {
  const counters = {hints_delivered: 'Hints delivered', read_repairs: 'Read repairs',
                    antientropy_exchanges: 'Comparisons of replicas', antientropy_keys_repaired: 'Keys repaired by them'};
  show('repairs', !isGiven(node) ? refusal(node) : [recovery(node), table(['On this node', 'Lately:number', 'In all:number'],
    Object.entries(counters).map(([field, name]) => [name, `+${count(node[field] - earlier.node[field])}`, count(node[field])]))]);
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
  show('slow', !isGiven(slow) ? refusal(slow) : slow.length === 0 ? note('The slow log is empty.') :
    table(['Command', 'Took:number', 'When:number'], slow.map(([, seconds, tookUs, words, address, name]) =>
      [[code(words.join(' ')), small(`${address} ${name}`)], duration(tookUs / 1e6),
       moment(1000 * seconds).split(' ').reverse().map((part, i) => i ? small(part) : part)])));
}

// ---- the loop, and the controls ----

function showAll() {
  const [earlier, now] = [state.samples[0], state.samples.at(-1)];
  for (const part of [showVerdict, showFigures, showCluster, showRegions, showRepairs, showLatency, showSlow]) {
    part(now, earlier);
  }
}

async function refresh() {
  let sample;
  try {
    [sample] = await ask('status');
  } catch (error) {
    const last = state.samples.at(-1);
    const what = error.name === 'Error' ? 'This node refuses to give its figures.' : 'This node does not answer.';
    show('verdict', marked('bad', what, 'p'), element('p', error.message),
         Boolean(last) && element('p', `The figures below are from ${moment(last.at)}.`));
  }
  document.querySelector('main').classList.toggle('stale', !sample);
  if (!sample) return;
  sample.at = Date.now();
  const goesOn = old => old.node.run_id === sample.node.run_id && sample.at - old.at < KEPT_SAMPLES * PERIOD_MS;
  state.samples = [...state.samples.filter(goesOn), sample].slice(-KEPT_SAMPLES);
  showAll();
}

async function keepRefreshing() {
  setTimeout(keepRefreshing, PERIOD_MS);
  if (state.refreshing || document.hidden || byId('pause').getAttribute('aria-pressed') === 'true') return;
  state.refreshing = true;
  await refresh().finally(() => { state.refreshing = false; });
}

byId('pause').addEventListener('click', ({target}) =>
  target.setAttribute('aria-pressed', target.getAttribute('aria-pressed') !== 'true'));

byId('members').addEventListener('click', ({target}) => {
  if (!target.matches('button')) return;
  state.chosen = target.value === state.chosen ? null : target.value;
  showCluster(state.samples.at(-1), state.samples[0]);
});

byId('lookup').addEventListener('submit', async event => {
  event.preventDefault();
  const number = ++state.lookups;
  show('found', element('h3', 'Looking…'));
  const {content, partition} = await lookUp(byId('key').value, byId('database').value)
    .catch(error => ({content: marked('bad', error.message, 'h3')}));
  if (number !== state.lookups) return;
  show('found', content);
  byId('partition').value = partition ?? '';
  showRing();
});

for (const id of ['order', 'partition']) byId(id).addEventListener('input', showRing);
addEventListener('resize', showRing);
keepRefreshing();
