package changelog

import "time"

// unsettled is the age up to which a correction is no revision, in seconds. The owners of new pods are often corrected.
// It must be less than query.SettledAfter, the age from which results are cached.
const unsettled = 60

// Revision returns a number that rises when states are restored, or when those of over a minute ago are corrected.
func (r *Recorder) Revision() uint64 {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.revision
}

// revise notes a correction of the states since a time, in Unix seconds. r.mu must be held.
func (r *Recorder) revise(since int64) {
	if since < time.Now().Unix()-unsettled {
		r.revision++
	}
}
