package pgquery

/*
#define _GNU_SOURCE
#include <pthread.h>

// The deepest tree that is accepted needs up to 4 MB of stack. Threads get only 2 MB where "ulimit -s" is unlimited,
// so the default is raised before the Go runtime starts its first thread.
__attribute__((constructor)) static void raise_default_stack_size(void) {
	const size_t wanted = 8 << 20;
	pthread_attr_t attr;
	size_t size;
	if (pthread_getattr_default_np(&attr) != 0) return;
	if (pthread_attr_getstacksize(&attr, &size) == 0 && size < wanted && pthread_attr_setstacksize(&attr, wanted) == 0)
		pthread_setattr_default_np(&attr);
	pthread_attr_destroy(&attr);
}
*/
import "C"
