package rule

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/rollcall-metrics/rollcall/pkg/process/textfile"
)

var (
	// ErrNoRules marks a file that has no trace of rules, such as the manifest of a Service.
	ErrNoRules = errors.New("the file has no rules")
	// ErrSkipped marks a file of a directory that may have rules, but is not a rule file. The caller
	// should name it, and not fail.
	ErrSkipped = errors.New("the file is skipped")
)

// A File is a file that may have rules.
type File struct {
	Name string
	// Listed is set if the file was found in a directory, which may hold anything. Otherwise the user has
	// named it, and it is parsed whatever its name is.
	Listed bool
}

// Content holds the rules of a file.
type Content struct {
	Groups []Group
	// Omitted names the first manifests of other kinds that contain rules.
	Omitted []Error
}

// Read returns the content for [File.Parse]. It reads at most one byte more than [MaxFileBytes].
func (f File) Read() ([]byte, error) {
	content, err := readLimited(f.Name)
	if err != nil && f.Listed && (!hasUsualName(f.Name) || isSetAside(f.Name)) {
		return nil, fmt.Errorf("%w: %w", ErrSkipped, err)
	}
	return content, err
}

func readLimited(name string) ([]byte, error) {
	opened, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer opened.Close()
	return io.ReadAll(io.LimitReader(opened, MaxFileBytes+1))
}

// Parse is like the function [Parse], except that rules in a manifest of another kind do not fail the file.
func (f File) Parse(content []byte) (Content, error) {
	if f.Listed && encodedName.MatchString(f.Name) {
		return Content{}, fmt.Errorf("%w, because its name is that of a compressed or encrypted file", ErrSkipped)
	}
	if f.Listed && isSetAside(f.Name) {
		if !mentionsRules(plainText(content)) {
			return Content{}, ErrNoRules
		}
		return Content{}, fmt.Errorf("%w, because its name is that of a hidden file, a backup, a template or documentation", ErrSkipped)
	}
	parsed, err := parseFile(context.Background(), f.Name, content)
	if err == nil || !f.Listed || errors.Is(err, ErrNoRules) {
		return parsed, err
	}
	text := plainText(content)
	hasRuleExtension := hasUsualName(f.Name) && filepath.Ext(f.Name) != ""
	switch {
	case !mentionsRules(text) && oldSyntax.Match(text):
		return Content{}, fmt.Errorf("%w, because it has the syntax of Prometheus 1; convert it to YAML", ErrSkipped)
	case !mentionsRules(text) && hasRuleExtension && isOpaque(content):
		return Content{}, fmt.Errorf("%w, because it seems to be encrypted, compressed or a Git LFS pointer: %w", ErrSkipped, err)
	case !mentionsRules(text):
		return Content{}, fmt.Errorf("%w: %w", ErrNoRules, err)
	case !hasUsualName(f.Name) && !ruleFileStart.Match(text):
		return Content{}, fmt.Errorf("%w, because it is not a rule file: %w", ErrSkipped, err)
	}
	return Content{}, err
}

// plainText returns the content as UTF-8. Without its zeros, UTF-16 that lacks a byte-order mark is legible too.
func plainText(content []byte) []byte {
	return bytes.ReplaceAll(textfile.Decode(content), []byte{0}, nil)
}

// These recognize rules in text that cannot be parsed, or that is a string in a manifest. The value of a
// rule's name must be text, because schemas and dashboards have the same keys with other values.
var (
	nameField     = regexp.MustCompile(`\b(?:alert|record)["']?[ \t]*:[ \t]*(["':]|\w+)`)
	exprField     = regexp.MustCompile(`\bexpr["']?[ \t]*:`)
	topLevelField = regexp.MustCompile(`(?m)^(?:groups[ \t]*:|kind:[ \t]*` + objectKind + `\b)|\A\s*\{\s*"groups"`)
	oldSyntax     = regexp.MustCompile(`(?m)^\s*ALERT\s+\w+\s+IF\b`)
	ruleFileStart = regexp.MustCompile(`\A(?:\s|#.*\n|---)*(?:\{\s*"|- (?:alert|record|name):|(?:groups|namespace|apiVersion|kind):)`)
)

func hasRuleFields(text []byte) bool {
	if !exprField.Match(text) {
		return false
	}
	for {
		match := nameField.FindSubmatchIndex(text)
		if match == nil {
			return false
		}
		value := string(text[match[2]:match[3]])
		if isText(value) {
			return true
		}
		text = text[match[1]:]
	}
}

// isText reports whether the value of a field can be a rule's name or expression.
func isText(value string) bool {
	return !slices.Contains([]string{"", "null", "true", "false"}, value)
}

var (
	// keyEnd matches the end of a key in YAML or JSON.
	keyEnd = regexp.MustCompile(`:\s|":`)
	// ciphertext matches the encrypted files that can have keys: those of PGP and SOPS.
	ciphertext = regexp.MustCompile(`\A-----BEGIN |\bENC\[`)
)

// isOpaque reports whether any rules in the content would be unrecognizable.
func isOpaque(content []byte) bool {
	return !utf8.Valid(content) || !keyEnd.Match(content) || ciphertext.Match(content)
}

func mentionsRules(text []byte) bool { return hasRuleFields(text) || topLevelField.Match(text) }

// hasUsualName reports whether the extension of a file is one that rule files commonly have.
func hasUsualName(path string) bool {
	return slices.Contains([]string{"", ".yaml", ".yml", ".json", ".rules"}, strings.ToLower(filepath.Ext(path)))
}

func isHidden(name string) bool { return strings.HasPrefix(name, ".") || strings.HasSuffix(name, "~") }

var (
	// companionName matches the files beside rule files that may quote rules.
	companionName = regexp.MustCompile(`(?i)^(?:readme|kustomization(?:\.ya?ml)?|#.*#)$`)
	// encodedName matches rule files that are compressed or encrypted.
	encodedName = regexp.MustCompile(`(?i)\.(?:ya?ml|json|rules|alerts)\.(?:gz|bz2|xz|zst|zip|gpg|age|enc)$`)
	// derivedName matches copies, templates and documentation. The first alternative is for a.yaml.1 and a.rules-old.
	derivedName = regexp.MustCompile(`(?i)\.(?:(?:ya?ml|json|rules|alerts)[\W_].*|bak|backup|old|orig|rej|save|swp|tmp|disabled|off|example|sample|` +
		`(?:dpkg|ucf)-\w+|rpm(?:new|save|orig)|dist|in|j2|jinja2?|tpl|tmpl|gotmpl|template|jsonnet|libsonnet|md|markdown|rst|adoc)$`)
)

// isSetAside reports whether the name of a file shows that any rules in it are not meant to be loaded.
func isSetAside(path string) bool {
	name := filepath.Base(path)
	if isHidden(name) || companionName.MatchString(name) {
		return true
	}
	name = strings.TrimSuffix(strings.ToLower(name), ".txt") // Editors and browsers append it to any name.
	isOriginal := hasUsualName(name) || filepath.Ext(name) == ".alerts"
	return !isOriginal && derivedName.MatchString(name)
}
