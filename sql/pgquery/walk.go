package pgquery

import (
	"reflect"
	"sync"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"
)

// Walk visits the nodes of a tree in field order. It skips the children of a node for which f returns false.
func Walk(n proto.Message, f func(proto.Message) bool) {
	if !f(n) {
		return
	}
	m := reflect.ValueOf(n).Elem() // protobuf's own reflection takes five times as long
	if !m.IsValid() {
		return
	}
	for _, i := range branches(m.Type()) {
		switch field := m.Field(i); {
		case field.IsNil():
		case field.Kind() == reflect.Slice:
			for j := range field.Len() {
				Walk(field.Index(j).Interface().(proto.Message), f)
			}
		case field.Kind() == reflect.Interface:
			Walk(oneOf(field), f)
		default:
			Walk(field.Interface().(proto.Message), f)
		}
	}
}

var branchesOf sync.Map

// branches returns the indexes of a node type's fields that hold child nodes.
func branches(t reflect.Type) []int {
	if known, ok := branchesOf.Load(t); ok {
		return known.([]int)
	}
	var found []int
	for i := range t.NumField() {
		field := t.Field(i)
		holds := field.Type
		if holds.Kind() == reflect.Slice {
			holds = holds.Elem()
		}
		if field.IsExported() && (holds.Kind() == reflect.Pointer || holds.Kind() == reflect.Interface) {
			found = append(found, i)
		}
	}
	branchesOf.Store(t, found)
	return found
}

// oneOf returns the node in a protobuf oneof field.
func oneOf(field reflect.Value) proto.Message {
	return field.Elem().Elem().Field(0).Interface().(proto.Message)
}

// Each calls f for every node of type N, parents before their children.
func Each[N any](in proto.Message, f func(N)) {
	Walk(in, func(n proto.Message) bool {
		if found, ok := n.(N); ok {
			f(found)
		}
		return true
	})
}

// Content returns the message that a Node wraps, or nil.
func Content(n *pg.Node) proto.Message {
	if n.GetNode() == nil {
		return nil
	}
	return oneOf(reflect.ValueOf(&n.Node).Elem())
}

// Strings returns the strings of a list, such as the parts of a qualified name.
func Strings(list []*pg.Node) []string {
	out := make([]string, len(list))
	for i, n := range list {
		out[i] = n.GetString_().GetSval()
	}
	return out
}

// Last returns the last string of a list, such as an unqualified name. It returns "" for * and for an empty list.
func Last(list []*pg.Node) string {
	if len(list) == 0 {
		return ""
	}
	return list[len(list)-1].GetString_().GetSval()
}

// Uncast strips casts from an expression.
func Uncast(n *pg.Node) *pg.Node {
	for n.GetTypeCast() != nil {
		n = n.GetTypeCast().Arg
	}
	return n
}

// ColumnRef returns a reference to a column, given the parts of its name.
func ColumnRef(names ...string) *pg.Node {
	ref := &pg.ColumnRef{}
	for _, name := range names {
		ref.Fields = append(ref.Fields, pg.MakeStrNode(name))
	}
	return &pg.Node{Node: &pg.Node_ColumnRef{ColumnRef: ref}}
}
