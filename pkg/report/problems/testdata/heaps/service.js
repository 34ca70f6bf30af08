// Arguments, in KiB a second: garbage, sessions that last five minutes, and a leak.
const [garbage, session, leak] = process.argv.slice(2).map(Number);
/** @param {number} kib */
const allocate = (kib) => Array.from({ length: kib }, () => new Array(128).fill(1));
const sessions = [];
const leaked = [];
let second = 0;
setInterval(() => {
  allocate(garbage);
  sessions[second++ % 300] = allocate(session);
  leaked.push(...allocate(leak));
}, 1000);
