package duckdb

/*
#ifdef __linux__
#include <malloc.h>

// DuckDB's copy of jemalloc, which some builds lack.
extern int duckdb_je_mallctl(const char *, void *, size_t *, void *, size_t) __attribute__((weak));

static void release_memory(void) {
	if (duckdb_je_mallctl) duckdb_je_mallctl("arena.4096.purge", 0, 0, 0, 0); // 4096 means all arenas
	malloc_trim(0);
}
#else
static void release_memory(void) {}
#endif
*/
import "C"

// ReleaseMemory returns the memory that DuckDB has freed to the operating system. Its allocators otherwise keep that
// memory for the thread that freed it, and DuckDB's limit does not count it.
func ReleaseMemory() { C.release_memory() }
