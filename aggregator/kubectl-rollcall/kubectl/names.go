package kubectl

import (
	"errors"
	"fmt"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// An objectList is a report for -o name.
type objectList interface {
	// objects returns the object of each row.
	objects() []namedObject
}

// A namedObject has an empty kind or name if a row is about no known object.
type namedObject struct {
	kind            state.Kind
	namespace, name string
}

// writeNames prints KIND/NAME for each distinct object of a report.
func (o *options) writeNames(r report) error {
	list, ok := r.(objectList)
	if !ok {
		return errors.New("-o name applies only to top, workloads and problems")
	}
	var text strings.Builder
	seen := map[namedObject]bool{}
	unnamed := 0
	for _, object := range list.objects() {
		switch {
		case object.kind == "" || object.name == "":
			unnamed++
		case !seen[object]:
			seen[object] = true
			fmt.Fprintln(&text, printable(strings.ToLower(string(object.kind))+"/"+object.name))
		}
	}
	if _, err := fmt.Fprint(o.out, text.String()); err != nil {
		return err
	}
	if unnamed > 0 {
		fmt.Fprintf(o.err, "Not listed: %s without a known object. Omit -o name to see all.\n", obs.Count(unnamed, "row"))
	}
	return nil
}
