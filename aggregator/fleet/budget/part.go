package budget

import "context"

// DoPart calls run with an account for a part of the query, and then releases all its bytes. If the part needs more than
// limit bytes, it fails with a [TooLargeError], and the rest of the query can go on. Parts may run concurrently.
//
// run must not call Do or Close on the part.
func (a *Account) DoPart(ctx context.Context, limit int64, run func(context.Context, *Account) error) error {
	part := &Account{memory: a.memory, whole: a, limit: limit}
	defer func() { a.Release(part.reserved) }()
	return part.attempt(ctx, func(ctx context.Context) error { return run(ctx, part) })
}

// chargeWhole passes the usage of a part on, unless it exceeds the limit. The caller holds the lock.
func (a *Account) chargeWhole() error {
	if a.used > a.limit {
		return &TooLargeError{a.limit}
	}
	more := a.used - a.reserved
	a.reserved = a.used
	return a.whole.reserve(more)
}
