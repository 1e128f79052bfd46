// The ring: a track for each home replica of a partition, the first one innermost.

const RING_HOLE = 0.52; // of the radius

/** The partitions in the order in which they are drawn. `ring` has the home replicas of each. */
function ringOrder(ring, byMember) {
  const partitions = [...ring.keys()];
  const compare = (a, b) => ring[a].reduce((order, member, i) => order || member.number - ring[b][i]?.number, 0);
  return byMember ? partitions.sort(compare) : partitions;
}

/** The stretches of one track that have the same member, and the same members further in. */
function stretches(ring, order, track) {
  const found = [];
  order.forEach((partition, place) => {
    const homes = ring[partition];
    const before = ring[order[place - 1]];
    if (!homes[track]) return;
    if (before && homes.every((member, i) => i > track || member === before[i])) {
      found.at(-1).to++;
    } else {
      found.push({member: homes[track], from: place, to: place + 1});
    }
  });
  return found;
}

/** Stripes, for members that are not up. */
function stripes(pen, colours) {
  const tile = Object.assign(document.createElement('canvas'), {width: 6, height: 6}).getContext('2d');
  tile.fillStyle = colours.getPropertyValue('--quiet');
  for (let i = 0; i < 6; i++) tile.fillRect(i, 5 - i, 1, 1);
  return pen.createPattern(tile.canvas, 'repeat');
}

/** `chosen`: the id of the member that stands out. `partition`: the one that is pointed at. */
function drawRing(canvas, ring, {byMember, chosen, partition}) {
  const radius = canvas.clientWidth / 2 - 6;
  const colours = getComputedStyle(canvas);
  const picture = [ring.map(homes => homes.map(member => member.number + member.state)), byMember, chosen,
                   partition, radius, devicePixelRatio, colours.color].join();
  if (picture === canvas.picture && canvas.width > 0) return; // thousands of arcs take their time
  canvas.picture = picture;
  canvas.width = canvas.height = canvas.clientWidth * devicePixelRatio;
  const pen = canvas.getContext('2d');
  const order = ringOrder(ring, byMember);
  const tracks = Math.max(...ring.map(homes => homes.length));
  const width = radius * (1 - RING_HOLE) / tracks;
  const angle = place => 2 * Math.PI * (place / ring.length - 0.25);
  const point = (place, distance) => [distance * Math.cos(angle(place)), distance * Math.sin(angle(place))];
  const offline = stripes(pen, colours);
  const styles = new Map([...new Set(ring.flat())].map(member => {
    const {backgroundColor, color} = getComputedStyle(byId(`member-${member.id}`));
    return [member, {backgroundColor, color}];
  }));

  pen.setTransform(devicePixelRatio, 0, 0, devicePixelRatio, canvas.width / 2, canvas.height / 2);
  Object.assign(pen, {textAlign: 'center', textBaseline: 'middle', font: '600 11px system-ui', lineWidth: width - 2});
  for (let track = 0; track < tracks; track++) {
    const distance = radius * RING_HOLE + (track + 0.5) * width;
    for (const {member, from, to} of stretches(ring, order, track)) {
      const pixels = (angle(to) - angle(from)) * distance;
      const isUp = member.state === 'up';
      const isThin = pixels < 6; // too thin for a gap or for stripes; what stands out is widened
      const gap = (!isThin ? 0.6 : !isUp || member.id === chosen ? -0.4 : 0) / distance;
      pen.globalAlpha = !chosen || member.id === chosen ? 1 : 0.12;
      pen.strokeStyle = isUp ? styles.get(member).backgroundColor : isThin ? colours.color : offline;
      pen.beginPath();
      pen.arc(0, 0, distance, angle(from) + gap, angle(to) - gap);
      pen.stroke();
      pen.fillStyle = isUp ? styles.get(member).color : colours.color;
      if (pixels > 18 && width > 14) pen.fillText(member.number, ...point((from + to) / 2, distance));
    }
  }

  Object.assign(pen, {globalAlpha: 1, lineWidth: 2, strokeStyle: colours.color, fillStyle: colours.color});
  if (ring[partition]) {
    pen.beginPath();
    pen.moveTo(...point(order.indexOf(partition) + 0.5, radius * RING_HOLE - 8));
    pen.lineTo(...point(order.indexOf(partition) + 0.5, radius + 6));
    pen.stroke();
  }
  pen.font = '600 22px system-ui';
  pen.fillText(count(ring.length), 0, -8);
  Object.assign(pen, {font: '13px system-ui', fillStyle: colours.getPropertyValue('--quiet')});
  pen.fillText('partitions', 0, 14);
}

/** Says in words how many partitions lack how many home replicas. */
function coverage(ring) {
  const lacking = Array(Math.max(...ring.map(homes => homes.length)) + 1).fill(0);
  for (const homes of ring) lacking[homes.filter(member => member.state !== 'up').length]++;
  if (lacking[0] === ring.length) return marked('good', 'All home replicas are up.', 'p');
  return lacking.map((partitions, missing) => missing > 0 && partitions > 0 &&
    marked(missing === 1 && lacking.length > 2 ? 'warn' : 'bad',
           `${counted(partitions, 'partition')} with ${counted(missing, 'home replica')} offline`, 'p'));
}
