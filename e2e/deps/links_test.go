package deps

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Each link in each Markdown file leads to a file or folder of the repository, and to a
// heading that the file has. Links to other sites are not checked.
func TestLinksOfDocuments(t *testing.T) {
	// An inline link, the definition of a reference, or an attribute in HTML.
	link := regexp.MustCompile(`(?m)(?:\]\(|^\[[^\]^]+\]: +|<\w[^>\n]* (?:href|src)=")([^)"\s]+)`)
	fenced := regexp.MustCompile("(?ms)^ *```.*?^ *```")
	found := 0
	walk(t, ".", ".md", func(path string) {
		for _, m := range link.FindAllStringSubmatch(fenced.ReplaceAllString(readText(t, path), ""), -1) {
			if strings.Contains(m[1], "://") || strings.HasPrefix(m[1], "mailto:") {
				continue
			}
			found++
			file, heading, _ := strings.Cut(m[1], "#")
			target := path
			if file != "" {
				target = filepath.Join(filepath.Dir(path), file)
			}
			if err := leads(t, target, heading); err != nil {
				t.Errorf("%s: %s: %v", path, m[1], err)
			}
		}
	})
	if found < 50 {
		t.Errorf("only %d links found", found)
	}
}

// Comments, messages and manifests name pages from the root of the repository.
func TestNamedDocuments(t *testing.T) {
	name := regexp.MustCompile(`(?:^|[\s("'\x60])(docs/[\w/-]+\.md)(?:#([\w-]+))?`)
	found := 0
	for _, root := range []string{"agent", "aggregator", "pkg", "e2e", "manifests"} {
		for _, ext := range []string{".go", ".yaml", ".txt", ".tpl"} {
			walk(t, root, ext, func(path string) {
				for _, m := range name.FindAllStringSubmatch(readText(t, path), -1) {
					found++
					if err := leads(t, filepath.Join("..", "..", m[1]), m[2]); err != nil {
						t.Errorf("%s: %v", path, err)
					}
				}
			})
		}
	}
	if found < 10 {
		t.Errorf("only %d pages named", found)
	}
}

// leads returns an error if there is no such file or folder, or if that has no such
// heading.
func leads(t *testing.T, path, heading string) error {
	t.Helper()
	if _, err := os.Stat(path); err != nil {
		return err
	}
	if heading != "" && !headings(readText(t, path))[heading] {
		return fmt.Errorf("%s has no heading #%s", filepath.Base(path), heading)
	}
	return nil
}

// headings are the anchors that GitHub gives to a page's headings.
func headings(text string) map[string]bool {
	dropped := regexp.MustCompile(`[^\w\- ]`)
	anchors, code := map[string]bool{}, false
	for line := range strings.Lines(text) {
		if strings.HasPrefix(strings.TrimSpace(line), "```") {
			code = !code
		}
		if title := strings.TrimLeft(line, "#"); title != line && !code {
			title = dropped.ReplaceAllString(strings.ToLower(strings.TrimSpace(title)), "")
			anchors[strings.ReplaceAll(title, " ", "-")] = true
		}
	}
	return anchors
}

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
