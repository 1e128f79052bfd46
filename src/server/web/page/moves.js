// Data that moves anywhere in the cluster, from the members' reports.

const RECOVERIES = {rebuild: 'is being rebuilt', hints: 'delivers hints', repair: 'repairs many keys'};
const seenTransfers = new Map(); // for each member: its last figures, and the keys of the partitions that have moved since

const timeLeft = seconds => seconds > 0 && `about ${duration(seconds)} left`;
const listing = (...parts) => parts.filter(Boolean).join(', ');

/** A partition that has moved leaves the member's figures, so the page remembers its keys. */
function transferRow({id, address, transfers_in: coming, transfers_out: going, transfer_keys: keys,
                      transfer_keys_done: done, transfer_bytes_per_s: rate, transfer_eta_s: seconds}) {
  const partitions = coming + going;
  const listed = Math.max(keys, done, 0);
  const seen = seenTransfers.get(id) ?? {partitions, listed, moved: 0};
  const moved = seen.moved + (partitions < seen.partitions ? Math.max(seen.listed - listed, 0) : 0);
  seenTransfers.set(id, {partitions, listed, moved});
  const [value, max] = [moved + Math.max(done, 0), moved + listed];
  return element('li',
    `${address} has ${listing(coming > 0 && `${counted(coming, 'partition')} to receive`, going > 0 && `${counted(going, 'partition')} to give`)}`,
    max > 0 && element('progress', {max, value, 'aria-label': 'Keys moved'}),
    small(listing(max > 0 && `${count(value)} of ${counted(max, 'key')} found so far`, rate >= 0 && `${size(rate)} a second`, timeLeft(seconds))));
}

function recoveryRow({address, recovery, recovery_percent: percent, recovery_keys_per_second: rate, recovery_seconds_left: seconds}) {
  return element('li', `${address} ${RECOVERIES[recovery]}`,
    percent >= 0 && element('progress', {max: 100, value: percent, 'aria-label': 'Done'}),
    small(listing(percent >= 0 && `${percent}% done`, `${counted(rate, 'key')} a second`, timeLeft(seconds))));
}

function showMoves({reports}) {
  if (!isGiven(reports)) return show('transfers', refusal(reports));
  const moving = reports.filter(report => report.transfers_in + report.transfers_out > 0)
    .sort((a, b) => b.transfers_in - a.transfers_in);
  for (const id of seenTransfers.keys()) if (!moving.some(report => report.id === id)) seenTransfers.delete(id);
  const rows = [...moving.map(transferRow), ...reports.filter(({recovery}) => RECOVERIES[recovery]).map(recoveryRow)];
  show('transfers', rows.length > 0 ? element('ul', rows) : note('No partition is moving at the members that answer.'));
}
