// The time zone in which the page shows and reads times: that of the link, or
// else the browser's.

export const localZone = Intl.DateTimeFormat().resolvedOptions().timeZone ?? 'UTC';

const formatIn = timeZone => new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' });

let name = localZone, format = formatIn(name);

// zone returns the IANA name of the zone, such as Europe/Berlin.
export const zone = () => name;

// setZone selects a zone, or the browser's if to is undefined or unknown. It
// reports whether the zone is known.
export function setZone(to = localZone) {
  try {
    format = formatIn(to);
    name = to;
    return true;
  } catch {
    format = formatIn(name = localZone);
    return false;
  }
}

// offset returns the seconds by which the zone is ahead of UTC at a time.
export function offset(time) {
  if (!Number.isFinite(time)) return 0;
  const [, sign, hours = 0, minutes = 0] = format.format(time * 1000).match(/GMT(?:([+−-])(\d+):(\d+))?/);
  return (sign && sign !== '+' ? -1 : 1) * (hours * 3600 + minutes * 60);
}

// wall returns a Date whose UTC fields are the zone's date and clock at a time.
export const wall = time => new Date((time + offset(time)) * 1000);

// instants returns the times at which the zone's clock shows the UTC fields of
// the Unix seconds clock. When clocks change, there are none or two.
export const instants = clock => [...new Set([offset(clock - 86400), offset(clock + 86400)])]
  .map(ahead => clock - ahead).filter(time => time + offset(time) === clock);

// utcOffset formats the offset at a time, as in +01:00.
export const utcOffset = time => (offset(time) < 0 ? '-' : '+') + new Date(Math.abs(offset(time)) * 1000).toISOString().slice(11, 16);
