// The headline, the list of problems and the tab's title. The node finds the problems: this file judges nothing.

const SEVERITY_LEVELS = {critical: 'bad', attention: 'warn', warning: 'warn'};
const OUTAGE_SHOWN_MS = 600000; // so long the page says that an outage is over

const headline = {
  failedAt: 0, // when requests were last seen to fail, the quorum to be lost, or this node to have restarted
  isUnsure: false, // the page has missed an answer since the last one
  hasRestarted: false, // the node has, since its last answer
};

/** Shows a headline, also as the tab's title, and what belongs below it. */
function showHeadline(level, text, ...details) {
  show('verdict', marked(level, text, 'p'), details);
  document.title = `${SIGNS[level]} ${text.replace(/[.:]$/, '')} · ${byId('name').textContent}`;
}

function findingList(id, findings) {
  return findings.length > 0 && element('ul', {id}, findings.map(({code, severity, text}) =>
    element('li', {'data-code': code}, marked(SEVERITY_LEVELS[severity], text))));
}

/** The page has no answer, perhaps because the browser is offline. That is no outage, but a known one may have gone on. */
const doubtPast = () => { headline.isUnsure = true; };

/** The node was away, and has lost its counters: the time without failures begins with its next answer. */
const noteRestart = () => { headline.hasRestarted = true; };

const isOutageRecent = () => Date.now() - headline.failedAt < OUTAGE_SHOWN_MS;

/** Shows the answer of /problems. `hasFailures`: requests to this node have failed since the last answer. */
function showProblems({headline: text, findings}, hasFailures) {
  const warnings = findings.filter(({severity}) => severity === 'warning');
  const problems = findings.filter(({severity}) => severity !== 'warning');
  const isCritical = problems.some(({severity}) => severity === 'critical');
  const isFailing = hasFailures || problems.some(({code}) => code === 'no_quorum' || code === 'no_majority');
  if (isFailing || headline.hasRestarted || headline.isUnsure && isOutageRecent()) headline.failedAt = Date.now();
  headline.isUnsure = headline.hasRestarted = false;
  const isOver = !isFailing && problems.length === 0 && isOutageRecent();
  showHeadline(isCritical ? 'bad' : problems.length > 0 ? 'warn' : 'good', text,
    findingList('problems', problems),
    hasFailures && element('p', 'Requests to this node have failed since the last update, because too few replicas answered.'),
    isOver && element('p', `The outage is over: since ${moment(headline.failedAt)} no request to this node has failed for lack of replicas.`),
    warnings.length > 0 && element('h2', 'Warnings'), findingList('warnings', warnings));
}
