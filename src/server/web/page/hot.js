// The last result of HOTKEYS, and whether it is counting.

/** The keys of one metric, with their shares of `total`. */
function hotTable(title, flat, total, written, ports) {
  const rows = flat.flatMap((name, i) => i % 3 ? [] : [flat.slice(i, i + 3)]);
  const place = database => ({'': false, several: 'in several databases'})[database] ??
    `in database ${databaseTitle(database === '0' && ports.isSharded ? 'sharded' : database, ports)}`;
  return rows.length === 0 ? note(`${title}: no key was counted.`) :
    table(['Key', `${title}:number`, 'Share:number'], rows.map(([name, amount, database]) =>
      [[code(name), small(place(database))], written(amount), `${Math.min(100, Math.round(100 * amount / total))}%`]));
}

function hotResult(result, ports) {
  const {'by-cpu-time-us': byTime, 'by-net-bytes': byBytes, 'sample-ratio': ratio, 'missing-nodes': missing} = result;
  return [
    note(`Counted for ${duration(result['collection-duration-ms'] / 1000)} from ${moment(result['collection-start-time-unix-ms'])}.` +
         (ratio > 1 ? ` Estimated from one command in ${count(ratio)}.` : '') +
         (result['only-this-node'] ? ' Only the clients of this node are included.' : '') +
         (missing ? ` The figures of ${counted(missing, 'node')} are missing.` : '')),
    Boolean(byTime) && hotTable('CPU time', byTime, result['all-commands-all-slots-us'] / ratio, us => duration(us * ratio / 1e6), ports),
    Boolean(byBytes) && hotTable('Traffic', byBytes, result['net-bytes-all-commands-all-slots'] / ratio, bytes => size(bytes * ratio), ports)];
}

function showHotKeys({hot, ports}) {
  if (!isGiven(hot)) return show('hot', refusal(hot));
  const [result] = hot.results ?? [];
  const get = code('HOTKEYS GET');
  const advice = hot.runsSinceMs > 0 ? [`Tracking has been running since ${moment(hot.runsSinceMs)}. `, get, ' brings its figures here.']
    : !result && !hot.hasRun ? ['Tracking is off. Run ', code('HOTKEYS START METRICS 2 CPU NET DURATION 60'), ', and then ', get, '.']
    : !result || result['tracking-active'] ? ['Tracking has ended. ', get, ' brings its final figures here.'] : 'Tracking has ended.';
  show('hot', element('p', advice), Boolean(result) && hotResult(result, ports));
}
