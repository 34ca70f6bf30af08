package kubectl

import (
	"errors"
	"regexp"
	"time"
)

// timeOrQuoted matches a time as the aggregator writes it, or a quoted text, which may be the user's own.
var timeOrQuoted = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\b\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ`)

// errorText returns the message of an error, with advice, and with its times in the user's zone.
func (o *options) errorText(err error) string {
	message := o.connection.explain(err).Error()
	if _, isOwn := errors.AsType[flagError](err); isOwn {
		return message
	}
	return inZone(message, o.now().Location())
}

// A flagError may suggest a time for a flag, which must stay as it is.
type flagError struct{ error }

func (e flagError) Unwrap() error { return e.error }

// inZone writes the times in a remark of the aggregator as the plugin writes its own.
func inZone(remark string, zone *time.Location) string {
	return timeOrQuoted.ReplaceAllStringFunc(remark, func(text string) string {
		at, err := time.Parse(time.RFC3339, text)
		if err != nil {
			return text
		}
		return moment(at.Unix(), zone)
	})
}
