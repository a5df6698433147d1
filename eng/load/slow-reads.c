// Simulates a slow disk for eng/bench-cpu.sh, which loads it with LD_PRELOAD. While the symbolic link $SLOW_READS
// exists, a read of a file whose path contains the link's text takes 50 ms longer. The file $SLOW_READS.PID shows that
// a read was delayed.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void delay(int file)
{
    const char *link = getenv("SLOW_READS");
    char slow[PATH_MAX] = "", name[PATH_MAX], path[PATH_MAX] = "";
    if (link == NULL || readlink(link, slow, sizeof slow - 1) < 0) { return; }
    snprintf(name, sizeof name, "/proc/self/fd/%d", file);
    if (readlink(name, path, sizeof path - 1) < 0 || strstr(path, slow) == NULL) { return; }
    snprintf(name, sizeof name, "%s.%d", link, getpid());
    if (access(name, F_OK) != 0) { close(creat(name, 0600)); }
    usleep(50000);
}

ssize_t pread64(int file, void *buffer, size_t count, off64_t offset)
{
    static ssize_t (*real)(int, void *, size_t, off64_t);
    if (real == NULL) { real = dlsym(RTLD_NEXT, "pread64"); }
    delay(file);
    return real(file, buffer, count, offset);
}

ssize_t pread(int file, void *buffer, size_t count, off_t offset) { return pread64(file, buffer, count, offset); }
