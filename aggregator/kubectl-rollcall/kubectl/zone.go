package kubectl

import (
	"regexp"
	"time"
)

// timeOrQuoted matches a time as the aggregator writes it, or a quoted text, which may be the user's own.
var timeOrQuoted = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\b\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ`)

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
