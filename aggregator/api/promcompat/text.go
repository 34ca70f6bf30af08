package promcompat

import (
	"bufio"
	"strconv"
	"strings"
)

// labelEscapes escapes a label's value in Prometheus' text format.
var labelEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

// writeHeader writes the header of a family. Its error is returned by the next write.
func writeHeader(w *bufio.Writer, f family) {
	_, _ = w.WriteString("# HELP " + f.name + " " + f.help + "\n# TYPE " + f.name + " gauge\n")
}

// writeLine writes one sample, which client_golang can do only for a whole family. labels
// alternates names and values.
func writeLine(w *bufio.Writer, name string, x float64, labels ...string) error {
	b := append(w.AvailableBuffer(), name...)
	for i := 0; i < len(labels); i += 2 {
		b = append(b, "{,"[min(i, 1)])
		b = append(b, labels[i]...)
		b = append(b, `="`...)
		b = append(b, labelEscapes.Replace(strings.ToValidUTF8(labels[i+1], "\uFFFD"))...)
		b = append(b, '"')
	}
	b = append(b, "} "...)
	b = strconv.AppendFloat(b, x, 'g', -1, 64)
	_, err := w.Write(append(b, '\n'))
	return err
}
