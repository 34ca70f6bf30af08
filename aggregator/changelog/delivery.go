package changelog

// A delivery tracks which changes of a node's log its agent has stored. Changes are numbered from 1.
type delivery struct {
	changes uint64
	// confirmed is the last update that the agent has stored, and sending the one in flight. Each
	// is zero if there is none.
	confirmed, sending receipt
	// receipts lists the confirmed updates whose history is still in memory, oldest first.
	receipts []receipt
}

// A receipt describes an update.
type receipt struct {
	change uint64 // the last change in it
	until  int64  // the end of its watched time
	// The agent has every change before the time complete. It is less than until if a later
	// change has an earlier time.
	complete int64
	at       int64 // when it was confirmed
}

// changed notes a change with a time, and returns its number.
func (d *delivery) changed(at int64) uint64 {
	d.sending.complete = min(d.sending.complete, at)
	for i := len(d.receipts) - 1; i >= 0 && d.receipts[i].complete > at; i-- {
		d.receipts[i].complete = at
	}
	d.changes++
	return d.changes
}

// reset forgets what the agent has confirmed, so that the next update is whole.
func (d *delivery) reset() { *d = delivery{changes: d.changes} }

// confirm notes that the agent has stored the update in flight.
func (d *delivery) confirm(now int64) {
	if d.sending.until != 0 {
		d.sending.at = now
		d.confirmed, d.receipts, d.sending = d.sending, append(d.receipts, d.sending), receipt{}
	}
}

// behind reports whether the agent lacks a change.
func (d *delivery) behind() bool { return d.confirmed.until == 0 || d.confirmed.change < d.changes }

// release removes the receipts up to a time. The agent has every change before the time that it returns.
func (d *delivery) release(until int64) (complete int64) {
	for len(d.receipts) > 0 && d.receipts[0].at <= until {
		complete, d.receipts = d.receipts[0].complete, d.receipts[1:]
	}
	return complete
}
