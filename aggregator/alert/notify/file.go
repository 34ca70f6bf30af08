package notify

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/pkg/process/textfile"
)

const (
	// maxReceivers bounds the requests for one message. More receivers need an Alertmanager's routing.
	maxReceivers = 16
	// maxFile bounds a file of receivers, in bytes. A URL of Teams has about 300.
	maxFile = 64 << 10
)

// optionLine matches a line such as "min-severity: warning". In a URL, a slash follows the colon.
var optionLine = regexp.MustCompile(`^([\w-]+) *[:=] *([^/ ].*)?$`)

// commentedURL matches a receiver that is commented out. An indented comment must begin with the URL, because
// a remark among a receiver's options may have a link.
var commentedURL = regexp.MustCompile(`^(#.*| +#[ -]*\S+)://`)

// readReceivers reads a file, or all files of a directory such as a mounted Secret. It returns the
// valid receivers even if there is an error.
func readReceivers(path string) ([]*receiver, error) {
	files, err := filesIn(path)
	if err != nil {
		files = []string{path}
	}
	var all receiverList
	for _, file := range files {
		all.read(file)
	}
	for _, r := range all.receivers {
		if r.isLimited && len(r.matches) == 0 {
			all.errs = append(all.errs, fmt.Errorf("%s gets nothing, because it has no valid option match", r.name))
		}
	}
	receivers, errs := all.receivers, all.errs[:min(len(all.errs), maxReceivers)]
	if len(receivers) > maxReceivers {
		errs = append(errs, fmt.Errorf("%s has %d receivers, and only the first %d are used", path, len(receivers), maxReceivers))
		receivers = receivers[:maxReceivers]
	}
	if len(receivers) == 0 && len(errs) == 0 {
		return nil, fmt.Errorf("%s has no URL; check that the Secret exists in Rollcall's namespace, and allow a new one two minutes to be mounted", path)
	}
	return receivers, errors.Join(errs...)
}

// A receiverList collects the receivers and the errors of some files.
type receiverList struct {
	receivers []*receiver
	errs      []error
}

// read adds the receivers of a file. Each has a line with its URL, and then lines with its options.
func (l *receiverList) read(file string) {
	text, err := readFile(file)
	if err != nil {
		l.errs = append(l.errs, err)
		return
	}
	var current *receiver // nil after a line that adds none, so that its token never goes to another receiver
	for i, line := range strings.Split(text, "\n") {
		line = strings.Map(plainSpace, line)
		if commentedURL.MatchString(line) {
			current = nil
		}
		line = bareLine(line)
		var err error
		switch option := optionLine.FindStringSubmatch(line); {
		case line == "", line[0] == '#':
		case option == nil:
			current, err = l.add(unquote(line))
		case current == nil:
			err = errors.New("an option must follow the first line with a valid URL")
		default:
			err = current.set(option[1], unquote(option[2]))
		}
		if err != nil {
			l.errs = append(l.errs, fmt.Errorf("%s, line %d: %w", file, i+1, err))
		}
	}
}

// bareLine returns a line without its indentation, the dash of a list, and a comment after a space.
func bareLine(line string) string {
	line, _, _ = strings.Cut(line, " #")
	line = strings.TrimSpace(line)
	line = strings.TrimPrefix(line, "- ")
	return strings.TrimSpace(line)
}

// plainSpace maps all white space to a space. Text from a web page or a chat often has no-break spaces.
func plainSpace(r rune) rune {
	if unicode.IsSpace(r) {
		return ' '
	}
	return r
}

func unquote(text string) string {
	if text == "" || !strings.ContainsAny(text[:1], `"'<`) {
		return text
	}
	return strings.Trim(text, `"'<>`)
}

// add adds and returns the receiver with a URL. It returns nil if the list already has it.
func (l *receiverList) add(address string) (*receiver, error) {
	r, err := parseReceiver(strings.TrimRight(address, `"'>`))
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(l.receivers, func(other *receiver) bool { return other.id == r.id }); i >= 0 {
		if r.isLimited || l.receivers[i].isLimited {
			return nil, fmt.Errorf("this is the URL of %s again; list it once, with all its lines of match", l.receivers[i].name)
		}
		return nil, nil
	}
	r.name = fmt.Sprintf("%s-%d", r.kind, len(l.receivers)+1)
	l.receivers = append(l.receivers, r)
	return r, nil
}

// set applies an option. Its errors quote nothing.
func (r *receiver) set(option, value string) error {
	switch strings.ToLower(option) {
	case "min-severity":
		if r.kind == heartbeat {
			return errors.New("a heartbeat has no option min-severity")
		}
		level := alert.LevelOf(value)
		if !strings.EqualFold(value, level.String()) {
			return errors.New("min-severity must be info, warning, error or critical")
		}
		r.minLevel = level
		return nil
	case "match":
		return r.addMatch(value)
	case "header":
		name, value, found := strings.Cut(value, ":")
		switch {
		case r.kind == email:
			return errors.New("e-mail has no option header")
		case !found:
			return errors.New(`write a header as "header: NAME: VALUE"`)
		}
		return addHeader(r.header, name, value)
	}
	return errors.New(`unknown option; a receiver has "min-severity: SEVERITY", "match: SELECTOR" and "header: NAME: VALUE"`)
}

// filesIn returns the paths of the files of a directory, without the hidden ones of the kubelet.
func filesIn(dir string) (files []string, _ error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), ".") {
			files = append(files, filepath.Join(dir, e.Name()))
		}
	}
	return files, err
}

// readFile returns the text of a file as UTF-8, without a byte order mark.
func readFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, maxFile+1))
	if len(content) > maxFile {
		return "", fmt.Errorf("%s is larger than %d KiB", path, maxFile>>10)
	}
	return string(textfile.Decode(content)), err
}
