// What the server sends, and how figures are written. The scripts of this folder are joined into
// one module, in the order of local.mk.

const SHOWN_BYTES = 2000; // of one name or value
const LONE_BYTE = 0xdc00; // plus a byte that is not UTF-8: a surrogate, which no decoded text has
const FIRST_BOUND_SECONDS = 16e-6; // of the first bucket of a histogram; each next one has double
const LAST_DATE_MS = 8.64e15;
const YEAR_MS = 365.2425 * 86400000;
const NO_ANSWER = 'This node does not answer.';
const NO_ANSWER_ADVICE = 'Check its process and the network, or open the page of another node.';

const hex = (bytes, before) => Array.from(bytes, byte => before + byte.toString(16).padStart(2, '0')).join('');
const utf8 = text => new TextEncoder().encode(text);

/** Any bytes as text: what is not UTF-8, is invisible or turns the direction of writing becomes \xNN.
 * A backslash that could be taken for the start of that is doubled. */
function readable(bytes, length) {
  const part = bytes.subarray(0, SHOWN_BYTES);
  const isCut = part.length < length;
  let text;
  try {
    text = new TextDecoder('utf-8', {fatal: true, ignoreBOM: true}).decode(part, {stream: isCut || length === SHOWN_BYTES});
  } catch {
    text = Array.from(part, byte => String.fromCharCode(byte < 0x80 ? byte : LONE_BYTE + byte)).join('');
  }
  const escaped = character => /\p{Cs}/u.test(character) ? [character.charCodeAt(0) - LONE_BYTE] : utf8(character);
  text = text.replace(/\\(?=\\|x[0-9a-f]{2}|[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}])/giu, '\\\\')
    .replace(/[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu, character => hex(escaped(character), '\\x'));
  return isCut ? `${text}… (${size(length)} in all)` : text;
}

/** A text in which \xNN stands for a byte and \\ for a backslash, as the value of a parameter in a URL. */
function urlBytes(text) {
  return text.split(/\\(\\|x[0-9a-f]{2})/i)
    .map((part, i) => i % 2 && part !== '\\' ? `%${part.slice(1)}` : hex(utf8(part), '%')).join('');
}

/** Reads RESP3 values. Texts are made readable, and errors become Errors. Input may be cut off. */
function readResp(bytes) {
  const ascii = new TextDecoder();
  let at = 0;

  function readMany(count) {
    const values = [];
    while (values.length < count && bytes.indexOf(10, at) >= 0) values.push(readOne());
    return values;
  }

  function readOne() {
    const type = String.fromCharCode(bytes[at]);
    const end = bytes.indexOf(10, at);
    const line = bytes.subarray(at + 1, end - 1);
    const number = Number(ascii.decode(line));
    at = end + 1;
    switch (type) {
      case '+': return readable(line, line.length);
      case '-': return new Error(readable(line, line.length));
      case '_': return null;
      case '#': return ascii.decode(line) === 't';
      case '*': return readMany(number);
      case '%': {
        const flat = readMany(2 * number);
        return Object.fromEntries(flat.flatMap((name, i) => i % 2 ? [] : [[name, flat[i + 1]]]));
      }
      case '$':
        at += number + 2;
        return readable(bytes.subarray(end + 1, end + 1 + number), number);
      case ',': return Number(ascii.decode(line).replace('inf', 'Infinity'));
      default: return number;
    }
  }

  return readMany(Infinity);
}

/** Why the server, or a proxy in front of it, has not sent data. Only the server's own texts are sentences. */
function complaint({status, headers}, body) {
  if (status >= 400 && headers.get('Content-Type')?.startsWith('text/plain')) return new TextDecoder().decode(body).trim();
  if ([400, 413, 414].includes(status)) return 'The request is too long for the node. Use redis-cli for such a key.';
  return `Something other than the node has answered, with the HTTP status ${status}. Check any proxy in front of it.`;
}

/** Asks the server that sent the page. The address may have a password, which fetch refuses.
 * An error's message is a sentence. It has a `status` if there was an answer. */
async function ask(path) {
  const url = new URL(path, location.origin + location.pathname);
  let answer, body;
  try {
    answer = await fetch(url, {headers: {'X-Requested-With': 'status-page'}, signal: AbortSignal.timeout(15000)});
    body = new Uint8Array(await answer.arrayBuffer());
  } catch {
    throw new Error(`${NO_ANSWER} ${NO_ANSWER_ADVICE}`);
  }
  if (answer.ok && answer.headers.get('Content-Type') === 'application/x-resp3') return readResp(body);
  throw Object.assign(new Error(complaint(answer, body)), {status: answer.status});
}

const isGiven = part => !(part instanceof Error);
const sum = numbers => numbers.reduce((a, b) => a + b, 0);
const count = number => Math.round(number).toLocaleString('en');
const counted = (number, thing) => `${count(number)} ${thing}${number === 1 ? '' : 's'}`;

/** 2031-12-24 18:00:00. A TTL can reach further than a Date. */
const moment = ms => ms <= LAST_DATE_MS ? new Date(ms).toLocaleString('sv') : `around the year ${count(1970 + ms / YEAR_MS)}`;

/** A figure in the largest of `units` that it reaches. */
function scaled(value, units) {
  const [worth, name] = units.findLast(([least]) => value >= least) ?? units[0];
  const figure = value / worth;
  return `${figure < 10 ? Number(figure.toFixed(1)) : count(figure)}\u00a0${name}`;
}

const size = bytes => scaled(bytes, ['B', 'KB', 'MB', 'GB', 'TB'].map((name, i) => [1024 ** i, name]));
const duration = seconds =>
  scaled(seconds, [[1e-6, 'µs'], [1e-3, 'ms'], [1, 's'], [60, 'min'], [3600, 'h'], [86400, 'd']]);

/** The time that `share` of a histogram's samples did not exceed, estimated within its bucket. */
function percentile(buckets, share) {
  let rank = share * sum(buckets);
  const index = buckets.findIndex(inBucket => (rank -= inBucket) <= 0);
  const bound = FIRST_BOUND_SECONDS * 2 ** index;
  if (index === 0) return `<\u00a0${duration(bound)}`;
  if (index === buckets.length - 1) return `>\u00a0${duration(bound / 2)}`;
  return duration(bound + bound / 2 * rank / buckets[index]);
}

/** What a histogram has gained since `earlier`; all of it, if it has gained nothing. */
function recentTimes(buckets, earlier) {
  const gained = buckets.map((inBucket, i) => inBucket - (earlier?.[i] ?? 0));
  return sum(gained) > 0 && gained.every(inBucket => inBucket >= 0) ? gained : buckets;
}
