/* Stands between a program and the functions of libc that tell the time, use files and open connections, and changes them as the
 * file named by PRELOAD_SETTINGS says. The functions for the time call nothing that allocates or asks for the time itself. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static const volatile struct {
    int64_t ahead; /* microseconds */
    int64_t syncs_fail;
    int64_t disk_is_full;
    int64_t store_is_unreachable;
} *settings;

/* The folders to which the last two settings apply, and the address from which connections are made. Each may be null. */
static const char *disk, *store, *source;

__attribute__((constructor)) static void open_file(void) {
    disk = getenv("PRELOAD_DISK");
    store = getenv("PRELOAD_STORE");
    source = getenv("PRELOAD_SOURCE");
    const char *name = getenv("PRELOAD_SETTINGS");
    int file = name ? open(name, O_RDONLY | O_CLOEXEC) : -1;
    if (file < 0)
        return;
    void *mapped = mmap(NULL, sizeof *settings, PROT_READ, MAP_SHARED, file, 0);
    close(file);
    if (mapped != MAP_FAILED)
        settings = mapped;
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = syscall(SYS_clock_gettime, clock, time);
    if (result == 0 && settings && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) {
        int64_t ahead = settings->ahead;
        int64_t nanoseconds = time->tv_nsec + ahead % 1000000 * 1000;
        time->tv_sec += ahead / 1000000 + nanoseconds / 1000000000;
        time->tv_nsec = nanoseconds % 1000000000;
        if (time->tv_nsec < 0) {
            time->tv_nsec += 1000000000;
            time->tv_sec -= 1;
        }
    }
    return result;
}

int gettimeofday(struct timeval *time, void *zone) {
    struct timespec precise;
    (void)zone;
    if (clock_gettime(CLOCK_REALTIME, &precise) != 0)
        return -1;
    time->tv_sec = precise.tv_sec;
    time->tv_usec = precise.tv_nsec / 1000;
    return 0;
}

time_t time(time_t *result) {
    struct timespec precise;
    if (clock_gettime(CLOCK_REALTIME, &precise) != 0)
        return -1;
    if (result)
        *result = precise.tv_sec;
    return precise.tv_sec;
}

static int sync_file(long call, int file) {
    if (settings && settings->syncs_fail) {
        errno = EIO;
        return -1;
    }
    return syscall(call, file);
}

int fsync(int file) { return sync_file(SYS_fsync, file); }

int fdatasync(int file) { return sync_file(SYS_fdatasync, file); }

static int is_within(const char *path, const char *folder) { return folder && strncmp(path, folder, strlen(folder)) == 0; }

/* Whether the disk lacks room for some bytes of a file. As on a real disk, bytes that the file has can still be overwritten. An
 * offset of -1 is the position of the file. */
static int lacks_room(int file, off_t offset, size_t bytes) {
    char link[32], path[PATH_MAX] = {0};
    struct stat found;
    if (!settings || !settings->disk_is_full)
        return 0;
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    if (readlink(link, path, sizeof path - 1) < 0 || !is_within(path, disk) || fstat(file, &found) != 0)
        return 0;
    if (offset < 0)
        offset = fcntl(file, F_GETFL) & O_APPEND ? found.st_size : lseek(file, 0, SEEK_CUR);
    if (offset + (off_t)bytes <= found.st_size)
        return 0;
    errno = ENOSPC;
    return 1;
}

ssize_t write(int file, const void *bytes, size_t count) {
    return lacks_room(file, -1, count) ? -1 : syscall(SYS_write, file, bytes, count);
}

ssize_t pwrite(int file, const void *bytes, size_t count, off_t offset) {
    return lacks_room(file, offset, count) ? -1 : syscall(SYS_pwrite64, file, bytes, count, offset);
}

ssize_t pwrite64(int file, const void *bytes, size_t count, off64_t offset) { return pwrite(file, bytes, count, offset); }

int open64(const char *path, int flags, ...) {
    va_list rest;
    va_start(rest, flags);
    int mode = flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(rest, int) : 0;
    va_end(rest);
    if (settings && settings->store_is_unreachable && is_within(path, store)) {
        errno = EHOSTUNREACH;
        return -1;
    }
    return syscall(SYS_openat, AT_FDCWD, path, flags, mode);
}

DIR *opendir(const char *path) {
    int file = open64(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return file < 0 ? NULL : fdopendir(file);
}

int connect(int socket, __CONST_SOCKADDR_ARG to, socklen_t length) {
    struct sockaddr_in from = {.sin_family = AF_INET};
    if (source && to.__sockaddr__->sa_family == AF_INET && inet_pton(AF_INET, source, &from.sin_addr) == 1)
        bind(socket, (struct sockaddr *)&from, sizeof from);
    return syscall(SYS_connect, socket, to.__sockaddr__, length);
}
