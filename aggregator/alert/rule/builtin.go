package rule

import _ "embed"

// Watchdog is the name of the built-in alert that always fires. Its severity is none.
const Watchdog = "Watchdog"

//go:embed builtin.yaml
var builtinFile []byte

//go:embed builtin_scrape.yaml
var scrapeFile []byte

// lastHour is the query of a link to the hour before an evaluation.
const lastHour = `?start={{ ((now | toTime).Add (toDuration -3600)).Unix }}&end={{ (now | toTime).Unix }}`

// Builtin returns the built-in groups, which the caller owns. Each alert has the label severity, and the
// annotations summary, description, action and link. The link is empty without an external URL.
func Builtin() []Group { return parseBuiltin(builtinFile) }

// BuiltinOfScraping is like [Builtin] for the further groups that exist while targets are scraped.
func BuiltinOfScraping() []Group { return parseBuiltin(scrapeFile) }

func parseBuiltin(file []byte) []Group {
	groups, err := Parse(string(FromBuiltin), file)
	if err != nil {
		panic(err) // The file is embedded, and tests parse it.
	}
	for i := range groups {
		groups[i].Source = FromBuiltin
		for _, r := range groups[i].Rules {
			r.Annotations["link"] = `{{ with $externalURL }}{{ reReplaceAll "/+$" "" . }}/#` + r.Annotations["link"] + lastHour + "&alert=" + r.Alert + `{{ end }}`
		}
	}
	return groups
}
