package deps

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// timeSource stands in for package time, whose source may not be installed.
const timeSource = `package time

type Duration int64

const (
	Microsecond Duration = 1000
	Millisecond          = 1000 * Microsecond
	Second               = 1000 * Millisecond
	Minute               = 60 * Second
	Hour                 = 60 * Minute
)`

// A constantReader evaluates the constants of this module, including unexported ones. It does not type-check
// functions or other modules, which would take minutes.
type constantReader struct {
	files    *token.FileSet
	packages map[string]*types.Package
}

func newConstantReader() *constantReader {
	return &constantReader{files: token.NewFileSet(), packages: map[string]*types.Package{}}
}

// eval evaluates a constant expression in the package of a folder, such as agent/scraper.
func (r *constantReader) eval(folder, expr string) (types.TypeAndValue, error) {
	pkg, err := r.Import(module + folder)
	if err != nil {
		return types.TypeAndValue{}, err
	}
	result, err := types.Eval(r.files, pkg, token.NoPos, expr)
	if err != nil {
		return result, fmt.Errorf("%s: %w", folder, err)
	}
	if result.Value == nil || result.Value.Kind() == constant.Unknown {
		return result, fmt.Errorf("%s: %s is not a constant, or depends on another module", folder, expr)
	}
	return result, nil
}

// Import implements [types.Importer].
func (r *constantReader) Import(path string) (*types.Package, error) {
	if pkg := r.packages[path]; pkg != nil {
		return pkg, nil
	}
	files, err := r.parse(path)
	if err != nil {
		return nil, err
	}
	// The omitted declarations cause errors. If one affects a constant, eval reports it.
	config := types.Config{Importer: r, Error: func(error) {}}
	pkg, _ := config.Check(path, r.files, files, nil)
	r.packages[path] = pkg
	return pkg, nil
}

// parse returns the files of a package, with only their imports and constants.
func (r *constantReader) parse(path string) ([]*ast.File, error) {
	if path == "time" {
		file, err := parser.ParseFile(r.files, "time.go", timeSource, 0)
		return []*ast.File{file}, err
	}
	folder, ok := strings.CutPrefix(path, module)
	if !ok {
		return nil, fmt.Errorf("%s is in another module", path)
	}
	names, err := filepath.Glob(filepath.Join("..", "..", folder, "*.go"))
	if err != nil {
		return nil, err
	}
	var files []*ast.File
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(r.files, name, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		file.Decls = slices.DeleteFunc(file.Decls, func(d ast.Decl) bool { return !isImportOrConstant(d) })
		files = append(files, file)
	}
	return files, nil
}

func isImportOrConstant(d ast.Decl) bool {
	general, ok := d.(*ast.GenDecl)
	return ok && (general.Tok == token.IMPORT || general.Tok == token.CONST)
}

// A constant that was renamed or cannot be evaluated must not appear as 0 in the reference.
func TestConstantReaderRejectsUnknownValues(t *testing.T) {
	r := newConstantReader()
	for _, expr := range []string{"noSuchConstant", "AllMetrics", "int"} {
		if result, err := r.eval("pkg/model", expr); err == nil {
			t.Errorf("%s has the value %v, want an error", expr, result.Value)
		}
	}
}
