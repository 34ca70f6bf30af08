package spreadsheet

import (
	"strings"
	"testing"
)

func TestWriteCSV(t *testing.T) {
	for cell, want := range map[string]string{
		"cart-1":  "cart-1",
		"007":     "007",
		"-5":      "-5",
		"-0.5":    "-0.5",
		"-1e-07":  "-1e-07",
		"-Inf":    "'-Inf",
		"0.50":    "0.50",
		"a,b":     `"a,b"`,
		"=1+1":    "'=1+1",
		"+A1":     "'+A1",
		"-1+1":    "'-1+1",
		"@SUM(1)": "'@SUM(1)",
		" =1":     "' =1",
		"\t=1":    "\"\t'=1\"",
		"a;=1;b":  "a;'=1;b",
		"a\n=1":   "\"a\n'=1\"",
	} {
		var got strings.Builder
		if err := WriteCSV(&got, [][]string{{cell, "x"}}); err != nil || got.String() != want+",x\n" {
			t.Errorf("%q: got %q, %v; want %q", cell, &got, err, want+",x\n")
		}
	}
}
