package manifests

import (
	"strings"
	"testing"
)

// The notes warn of reboots if the history is in an emptyDir, and name a remedy that the chart accepts.
func TestNotesOnReboots(t *testing.T) {
	for values, remedy := range map[string]string{
		"":                                      "set persistence.type=hostPath",
		"copies: {count: 0}":                    "set persistence.type=hostPath",
		"openShift: true":                       "history, reboot one node at a time",
		"{openShift: true, copies: {count: 0}}": "set copies.count=2 and reboot one node at a time",
		"persistence: {type: hostPath}":         "",
	} {
		args := append([]string{"install", "rollcall", "chart", "--namespace", "rollcall", "--values", "-"}, connected(t, nil, empty(1))...)
		out, err := tool(t, []byte(values), "helm", args...)
		if err != nil {
			t.Fatal(err)
		}
		_, notes, _ := strings.Cut(out, "\nNOTES:\n")
		warns := strings.Contains(notes, "graceful node shutdown")
		if warns != (remedy != "") || !strings.Contains(notes, remedy) {
			t.Errorf("%s: want the remedy %q in\n%s", values, remedy, notes)
		}
	}
}
