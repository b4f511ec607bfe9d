package duckdb

/*
#include <stdlib.h>

extern void foreshadowFeedBind(void *info);
extern void foreshadowFeedInit(void *info);
extern void foreshadowFeedNext(void *info, void *chunk);
*/
import "C"

import (
	"crypto/rand"
	"errors"
	"strconv"
	"sync"
	"unsafe"

	duck "github.com/duckdb/duckdb-go-bindings"

	"foreshadow/sql/quote"
)

// feed holds chunks of rows that statements read without copying, through the table function feedName. DuckDB's
// appender would copy the rows twice, and spin a CPU while another thread inserts them.
type feed struct {
	name   string // random, because any statement could call the function
	types  []duck.LogicalType
	chunks []duck.DataChunk
	used   int // chunks in use; the last is being written
}

const feedName = "foreshadow_feed"

// feeds holds the active feeds, by name and by the address of their first chunk.
var feeds sync.Map

func newFeed(types []duck.LogicalType) *feed {
	f := &feed{name: rand.Text(), types: types}
	f.grow()
	feeds.Store(f.name, f)
	feeds.Store(f.chunks[0].Ptr, f)
	return f
}

func (f *feed) grow() {
	if f.used == len(f.chunks) {
		f.chunks = append(f.chunks, duck.CreateDataChunk(f.types))
	}
	f.used++
}

func (f *feed) last() duck.DataChunk { return f.chunks[f.used-1] }

func (f *feed) empty() {
	for _, c := range f.chunks[:f.used] {
		duck.DataChunkReset(c)
	}
	f.used = 1
}

func (f *feed) sql() string { return feedName + "(" + quote.Standard(f.name) + ")" }

func (f *feed) close() {
	feeds.Delete(f.name)
	feeds.Delete(f.chunks[0].Ptr)
	for i := range f.chunks {
		duck.DestroyDataChunk(&f.chunks[i])
	}
	for i := range f.types {
		duck.DestroyLogicalType(&f.types[i])
	}
}

func registerFeeds(c duck.Connection) error {
	f := duck.CreateTableFunction()
	defer duck.DestroyTableFunction(&f)
	text := duck.CreateLogicalType(duck.TypeVarchar)
	defer duck.DestroyLogicalType(&text)
	duck.TableFunctionSetName(f, feedName)
	duck.TableFunctionAddParameter(f, text)
	duck.TableFunctionSetBind(f, C.foreshadowFeedBind)
	duck.TableFunctionSetInit(f, C.foreshadowFeedInit)
	duck.TableFunctionSetFunction(f, C.foreshadowFeedNext)
	if duck.RegisterTableFunction(c, f) != duck.StateSuccess {
		return errors.New("register a table function with duckdb")
	}
	return nil
}

//export foreshadowFeedBind
func foreshadowFeedBind(p unsafe.Pointer) {
	info := duck.BindInfo{Ptr: p}
	name := duck.BindGetParameter(info, 0)
	defer duck.DestroyValue(&name)
	found, ok := feeds.Load(duck.GetVarchar(name))
	if !ok {
		duck.BindSetError(info, feedName+" is for the agent's own statements")
		return
	}
	f := found.(*feed)
	for i, t := range f.types {
		duck.BindAddResultColumn(info, "c"+strconv.Itoa(i), t)
	}
	// DuckDB estimates a table filled in this transaction as empty, and would otherwise build the hash table from it.
	duck.BindSetCardinality(info, 0, true)
	duck.BindSetBindData(info, f.chunks[0].Ptr, nil)
}

// foreshadowFeedInit allocates the scan state: the index of the next chunk.
//
//export foreshadowFeedInit
func foreshadowFeedInit(p unsafe.Pointer) {
	duck.InitSetInitData(duck.InitInfo{Ptr: p}, C.calloc(1, C.size_t(unsafe.Sizeof(int(0)))), C.free)
}

//export foreshadowFeedNext
func foreshadowFeedNext(p, out unsafe.Pointer) {
	info, to := duck.FunctionInfo{Ptr: p}, duck.DataChunk{Ptr: out}
	found, ok := feeds.Load(duck.FunctionGetBindData(info))
	if !ok {
		duck.FunctionSetError(info, "the rows are gone")
		return
	}
	f, next := found.(*feed), (*int)(duck.FunctionGetInitData(info))
	if *next == f.used {
		duck.DataChunkSetSize(to, 0)
		return
	}
	from := f.chunks[*next]
	*next++
	for i := range f.types {
		duck.VectorReferenceVector(duck.DataChunkGetVector(to, duck.IdxT(i)), duck.DataChunkGetVector(from, duck.IdxT(i)))
	}
	duck.DataChunkSetSize(to, duck.DataChunkGetSize(from))
}
