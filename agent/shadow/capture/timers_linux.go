package capture

/*
#include <sys/prctl.h>

// It runs before Go's runtime starts its threads, which inherit the setting.
__attribute__((constructor)) static void allow_late_timers(void) { prctl(PR_SET_TIMERSLACK, 1000000); }
*/
import "C" // allows timers to fire a millisecond late; see DESIGN.md
