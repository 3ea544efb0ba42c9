/* A disk that is held: LD_PRELOAD. While the file HELD_DISK_GATE is there, no sync of a file ends whose path
 * has HELD_DISK_FILE in it (empty: of any). Who waits leaves the file HELD_DISK_GATE.waiting. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static void wait_for_disk(int fd) {
  const char *gate = getenv("HELD_DISK_GATE"), *file = getenv("HELD_DISK_FILE");
  char link[64], path[4096];
  if (gate == NULL || access(gate, F_OK) != 0)
    return;
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  const ssize_t size = readlink(link, path, sizeof path - 1);
  path[size > 0 ? size : 0] = 0;
  if (file != NULL && strstr(path, file) == NULL)
    return;
  snprintf(path, sizeof path, "%s.waiting", gate);
  close(open(path, O_WRONLY | O_CREAT, 0600));
  const struct timespec pause = {0, 5000000};
  while (access(gate, F_OK) == 0)
    nanosleep(&pause, NULL);
}

int fsync(int fd) {
  int (*const real)(int) = (int (*)(int))dlsym(RTLD_NEXT, "fsync");
  wait_for_disk(fd);
  return real(fd);
}

int fdatasync(int fd) {
  int (*const real)(int) = (int (*)(int))dlsym(RTLD_NEXT, "fdatasync");
  wait_for_disk(fd);
  return real(fd);
}
