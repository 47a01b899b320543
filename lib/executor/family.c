/* family.c - what a program has started: by the session, or, who has left that, by the mark in the environment. */
#include "base/os.h"

#ifdef LII_HAVE_EXECUTOR

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "executor/process.h"

/* The next process of the machine; 0: that was the last. */
static pid_t next_pid(DIR *proc)
{
    const struct dirent *entry;

    while ((entry = readdir(proc)) != NULL)
        if (isdigit((unsigned char)entry->d_name[0]))
            return (pid_t)strtol(entry->d_name, NULL, 10);
    return 0;
}

static int open_file(pid_t pid, const char *name)
{
    char path[64];

    snprintf(path, sizeof path, "/proc/%d/%s", (int)pid, name);
    return open(path, O_RDONLY | O_CLOEXEC);
}

pid_t lii_family_first_child(pid_t pid)
{
    char text[40];
    int file;
    ssize_t n;

    snprintf(text, sizeof text, "task/%d/children", (int)pid);
    file = open_file(pid, text);
    if (file < 0)
        return 0;
    n = read(file, text, sizeof text - 1);
    close(file);
    text[n > 0 ? n : 0] = '\0';
    return (pid_t)strtol(text, NULL, 10);
}

/* ---- memory */

uint64_t lii_family_resident(pid_t pid)
{
    unsigned long long pages = 0;
    char text[128];
    int file = open_file(pid, "statm");
    ssize_t n;

    if (file < 0)
        return 0;
    n = read(file, text, sizeof text - 1);
    close(file);
    text[n > 0 ? n : 0] = '\0';
    if (sscanf(text, "%*u %llu", &pages) != 1)
        return 0;
    return pages * (uint64_t)sysconf(_SC_PAGESIZE);
}

/* Session 0 is nobody's that we have started, though whose program does not run yet has the id 0: the kernel's threads
 * are in it, and in a container all that was started from outside. */
void lii_family_measure(li_process *first)
{
    DIR *proc = opendir("/proc");
    li_process *process;
    pid_t pid, session;

    for (process = first; process; process = process->next)
        process->memory_now = 0;
    while (proc && (pid = next_pid(proc)) != 0) {
        session = getsid(pid);
        if (session <= 0)
            continue;
        for (process = first; process && process->pid != session; process = process->next)
            continue;
        if (process)
            process->memory_now += lii_family_resident(pid);
    }
    if (proc)
        closedir(proc);
}

/* ---- what was left */

/* The number behind our mark in the environment of a process; 0: it has none. What a mark could begin in is looked at
 * again with the next piece. */
static uint64_t number_of(pid_t pid, const char *mark)
{
    int file = open_file(pid, "environ");
    size_t len = 0;
    size_t mark_len = strlen(mark);
    uint64_t number = 0;
    char text[8192];
    ssize_t n = 1;

    while (file >= 0 && number == 0 && n > 0 && (n = read(file, text + len, sizeof text - len)) >= 0) {
        const char *found = memmem(text, len += (size_t)n, mark, mark_len);

        if (found && (n == 0 || memchr(found, '\0', (size_t)(text + len - found))))
            number = strtoull(found + mark_len, NULL, 10);
        if (len > LII_MARK_SIZE) {
            memmove(text, text + len - LII_MARK_SIZE, LII_MARK_SIZE);
            len = LII_MARK_SIZE;
        }
    }
    if (file >= 0)
        close(file);
    return number;
}

static int is_running(const li_process *process, uint64_t number)
{
    while (process && process->number != number)
        process = process->next;
    return process && !process->is_ended;
}

/* The descriptor is of the process whose environment is read after it: another one that has got its id meanwhile is not
 * hit. */
static int kill_marked(pid_t pid, const char *mark, const li_process *first, uint64_t newest)
{
    uint64_t number = number_of(pid, mark);
    int fd;
    int is_hit = 0;

    if (number == 0 || number > newest || is_running(first, number))
        return 0;
    fd = (int)syscall(SYS_pidfd_open, pid, 0);
    if (fd < 0)
        return 0;
    if (number_of(pid, mark) == number)
        is_hit = syscall(SYS_pidfd_send_signal, fd, SIGKILL, NULL, 0) == 0;
    close(fd);
    return is_hit;
}

/* The first byte of a file of a process; EOF: the file is empty; -2: it cannot be read. */
static int first_byte(pid_t pid, const char *name)
{
    int file = open_file(pid, name);
    unsigned char byte;
    ssize_t n = file >= 0 ? read(file, &byte, 1) : -1;

    if (file >= 0)
        close(file);
    if (n > 0)
        return byte;
    if (n == 0)
        return EOF;
    return -2;
}

/* In the middle of execve, a process has memory, but neither arguments nor an environment, so its mark cannot be read
 * yet. */
static int is_in_exec(pid_t pid)
{
    return getsid(pid) > 0 && first_byte(pid, "environ") == EOF && first_byte(pid, "cmdline") == EOF &&
           first_byte(pid, "statm") > '0';
}

static int sweep_once(const char *mark, const li_process *first, uint64_t newest)
{
    DIR *proc = opendir("/proc");
    int n = 0;
    pid_t pid;

    while (proc && (pid = next_pid(proc)) != 0)
        if (is_in_exec(pid) || kill_marked(pid, mark, first, newest) || is_in_exec(pid))
            n++;
    if (proc)
        closedir(proc);
    return n;
}

/* A process that forks and exits during a pass can hide its child from that pass, so an empty one is repeated. */
int lii_family_sweep(const char *mark, const li_process *first, uint64_t newest)
{
    int n = sweep_once(mark, first, newest);

    return n > 0 ? n : sweep_once(mark, first, newest);
}

#endif
