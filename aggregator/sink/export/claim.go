package export

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
)

const (
	// format numbers the layout of a [document].
	format = 1
	// maxDocument limits the JSON of a document, in bytes.
	maxDocument = 64 << 10

	// The holder rewrites the document every renewEvery, and stops sending if it has failed to for holdFor. Another
	// aggregator takes the claim once it has seen no change for takeAfter. No clocks are compared.
	renewEvery = 20 * time.Second
	holdFor    = 45 * time.Second
	takeAfter  = time.Minute
)

// A document is what the aggregators share about the export.
type document struct {
	Format int `json:"format"`
	// Holder names the aggregator that sends, and Process tells its processes apart. Both are empty if there is none.
	Holder  string `json:"holder,omitempty"`
	Process string `json:"process,omitempty"`
	// Renewals makes each renewal a change.
	Renewals int64 `json:"renewals"`
	report
}

// A report is the holder's progress.
type report struct {
	Mark remotewrite.Mark `json:"mark"`
	// Earlier has the marks of the stores before, newest first. After a mistyped URL is corrected, the export resumes from there.
	Earlier remotewrite.EarlierMarks `json:"earlier,omitzero"`
	// Incomplete describes what the last batch lacked first.
	Incomplete string `json:"incomplete,omitempty"`
	// Error is set while requests fail, the store rejects samples, or a query fails.
	Error string `json:"error,omitempty"`
}

// A claim is one process's access to the document. It is not safe for concurrent use.
type claim struct {
	store         sharedstate.Store
	name, process string

	// doc is the document as it was last read or written, and changed is when this process first saw it so.
	doc     document
	changed time.Time
	// renewed is when this process began its last successful write as the holder.
	renewed time.Time
}

func newClaim(store sharedstate.Store, name string) *claim {
	return &claim{store: store, name: name, process: rand.Text()}
}

// isHeld reports whether this process may send.
func (c *claim) isHeld() bool {
	return c.doc.Process == c.process && time.Since(c.renewed) < holdFor
}

// read loads the document, and returns its version. If the document is empty or damaged, as in a ConfigMap that was
// deleted and created again, the last known progress stays.
func (c *claim) read(ctx context.Context) (version string, err error) {
	content, version, err := c.store.Load(ctx)
	if err != nil {
		return "", fmt.Errorf("read the position of the export: %w", err)
	}
	var doc document
	err = sharedstate.Decode(content, maxDocument, &doc)
	if doc.Format > format {
		return "", fmt.Errorf("the position of the export has format %d, which a later version has written", doc.Format)
	}
	if err != nil || doc.Format == 0 {
		doc = document{report: c.doc.report}
	}
	if doc.Process != c.doc.Process || doc.Renewals != c.doc.Renewals {
		c.changed = time.Now()
	}
	c.doc = doc
	return version, nil
}

// take takes the claim if it is free or abandoned. The mark stays as the last holder has left it.
func (c *claim) take(ctx context.Context) error {
	version, err := c.read(ctx)
	if err != nil {
		return err
	}
	isOthers := c.doc.Process != "" && c.doc.Process != c.process
	if isOthers && time.Since(c.changed) < takeAfter {
		return nil
	}
	return c.write(ctx, document{Holder: c.name, Process: c.process, report: c.doc.report}, version)
}

// renew shares the progress and extends the claim, unless another process has taken it.
func (c *claim) renew(ctx context.Context, r report) error {
	if r == c.doc.report && time.Since(c.renewed) < renewEvery {
		return nil
	}
	return c.replaceOwn(ctx, document{Holder: c.name, Process: c.process, report: r})
}

// release shares the progress, and lets another process take the claim at once.
func (c *claim) release(ctx context.Context, r report) error {
	return c.replaceOwn(ctx, document{report: r})
}

func (c *claim) replaceOwn(ctx context.Context, doc document) error {
	version, err := c.read(ctx)
	if err != nil || c.doc.Process != c.process {
		return err
	}
	return c.write(ctx, doc, version)
}

// write replaces the document. A conflict is no error: the next read shows what has won.
func (c *claim) write(ctx context.Context, doc document, version string) error {
	began := time.Now()
	doc.Format = format
	doc.Renewals = c.doc.Renewals + 1
	text, err := json.Marshal(doc)
	if err != nil {
		return err
	}
	err = c.store.Save(ctx, sharedstate.Compress(text), version)
	if errors.Is(err, sharedstate.ErrConflict) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("save the position of the export: %w", err)
	}
	c.doc = doc
	c.renewed = began
	return nil
}
