package shadow

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// plantedWrites shows that the check finds each kind of write.
const plantedWrites = `package shadow
func (d *DB) planted() {
	j := d.journal
	j.pos.N++
	d.tables.all[0] = nil
	clear(d.tables.known)
	d.file.computing.Add(1)
	d.partsLost = true
	d.options.small = true
}`

func TestPartsChangeOnlyTheirOwnFields(t *testing.T) {
	t.Parallel()
	positions := token.NewFileSet()
	var files []*ast.File
	parse := func(name string, source any) {
		file, err := parser.ParseFile(positions, name, source, 0)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	parse("planted", plantedWrites)
	names, _ := filepath.Glob("*.go")
	for _, name := range names {
		if !strings.HasSuffix(name, "_test.go") {
			parse(name, nil)
		}
	}

	// Imports stay unresolved, because only this package's types matter.
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
	pkg, _ := (&types.Config{Error: func(error) {}}).Check("shadow", positions, files, info)
	owners := fieldOwners(pkg.Scope().Lookup("DB").Type())

	planted := 0
	for _, file := range files {
		function, receiver := "", ""
		for node := range ast.Preorder(file) {
			if f, ok := node.(*ast.FuncDecl); ok {
				function, receiver = f.Name.Name, ""
				if f.Recv != nil {
					receiver = types.ExprString(f.Recv.List[0].Type)
				}
			}
			for _, target := range writeTargets(node) {
				switch owner := ownerOf(target, info, owners); {
				case owner == "" || "*"+owner == receiver || function == "newDB":
				case function == "planted":
					planted++
				default:
					t.Errorf("%s: %s changes %s, want a method of %s to do so", positions.Position(target.Pos()),
						function, types.ExprString(target), owner)
				}
			}
		}
	}
	if planted != 6 {
		t.Errorf("found %d planted writes, want 6", planted)
	}
}

// fieldOwners maps the fields of DB and of its parts to the name of the type that may change them.
func fieldOwners(db types.Type) map[types.Object]string {
	parts := []types.Type{db}
	for field := range db.Underlying().(*types.Struct).Fields() {
		if pointer, ok := field.Type().(*types.Pointer); ok && field.Name() != "options" {
			parts = append(parts, pointer.Elem())
		}
	}

	owners := map[types.Object]string{}
	for _, part := range parts {
		if fields, ok := part.Underlying().(*types.Struct); ok {
			for field := range fields.Fields() {
				owners[field] = part.(*types.Named).Obj().Name()
				if field.Name() == "options" { // shared by all parts
					owners[field] = "dbFile"
				}
			}
		}
	}
	return owners
}

// ownerOf returns the owner of the last field of a part in an expression such as d.journal.pos.N, or "".
func ownerOf(target ast.Expr, info *types.Info, owners map[types.Object]string) string {
	switch e := target.(type) {
	case *ast.IndexExpr:
		return ownerOf(e.X, info, owners)
	case *ast.SelectorExpr:
		if owner, ok := owners[info.Uses[e.Sel]]; ok {
			return owner
		}
		return ownerOf(e.X, info, owners)
	}
	return ""
}

// writeTargets returns what a node assigns, increments, deletes from or changes atomically.
func writeTargets(node ast.Node) []ast.Expr {
	switch n := node.(type) {
	case *ast.AssignStmt:
		return n.Lhs
	case *ast.IncDecStmt:
		return []ast.Expr{n.X}
	case *ast.ExprStmt:
		call, ok := n.X.(*ast.CallExpr)
		if !ok {
			return nil
		}
		if name := types.ExprString(call.Fun); name == "clear" || name == "delete" {
			return call.Args[:1]
		}
		if method, ok := call.Fun.(*ast.SelectorExpr); ok && slices.Contains([]string{"Store", "Add"}, method.Sel.Name) {
			return []ast.Expr{method.X}
		}
	}
	return nil
}
