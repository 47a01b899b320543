/* mark.c - limits how often Check records an assertion that has passed. The linker sends _mark_point here (--wrap).
 *
 * Check writes each passed assertion to a file, so that it can say after which line a test crashed. In a long loop, writing and reading that
 * file takes more time than the test. Failed assertions take another path, and are always reported. */
#include <stdatomic.h>

enum { N_LINES = 4096, MAX_MARKS_PER_LINE = 100 };

void __real__mark_point(const char *file, int line);
void __wrap__mark_point(const char *file, int line);

void __wrap__mark_point(const char *file, int line)
{
    static atomic_uint n_marks[N_LINES];

    if (atomic_fetch_add(&n_marks[line % N_LINES], 1) < MAX_MARKS_PER_LINE)
        __real__mark_point(file, line);
}
