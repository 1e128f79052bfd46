// The last result of HOTKEYS.

/** The keys of one metric, with their shares of `total`. */
function hotTable(title, flat, total, written) {
  const rows = flat.flatMap((name, i) => i % 2 ? [] : [[name, flat[i + 1]]]);
  return rows.length === 0 ? note(`${title}: no key was counted.`) :
    table(['Key', `${title}:number`, 'Share:number'], rows.map(([name, amount]) =>
      [code(name), written(amount), `${Math.min(100, Math.round(100 * amount / total))}%`]));
}

function hotResult(result) {
  const {'by-cpu-time-us': byTime, 'by-net-bytes': byBytes, 'sample-ratio': ratio, 'missing-nodes': missing} = result;
  return [
    note(`Counted for ${duration(result['collection-duration-ms'] / 1000)} from ${moment(result['collection-start-time-unix-ms'])}.` +
         (ratio > 1 ? ` Estimated from one command in ${count(ratio)}.` : '') +
         (result['only-this-node'] ? ' Only the clients of this node are included.' : '') +
         (missing ? ` The figures of ${counted(missing, 'node')} are missing.` : '') +
         (result['tracking-active'] ? ' Tracking was still on: HOTKEYS GET updates this.' : '')),
    Boolean(byTime) && hotTable('CPU time', byTime, result['all-commands-all-slots-us'] / ratio, us => duration(us * ratio / 1e6)),
    Boolean(byBytes) && hotTable('Traffic', byBytes, result['net-bytes-all-commands-all-slots'] / ratio, bytes => size(bytes * ratio))];
}

function showHotKeys({hot}) {
  show('hot', hot instanceof Error ? refusal(hot) : hot ? hotResult(hot[0]) :
    element('p', {class: 'note'}, 'No result yet. Run ', code('HOTKEYS START METRICS 2 CPU NET DURATION 60'),
            ', and then ', code('HOTKEYS GET'), '.'));
}
