package malloc

/*
#include <malloc.h>

static void map_blocks_from(int size) {
#ifdef __GLIBC__
	mallopt(M_MMAP_THRESHOLD, size);
#endif
}
*/
import "C"

func mapBlocksFrom(size int) { C.map_blocks_from(C.int(size)) }
