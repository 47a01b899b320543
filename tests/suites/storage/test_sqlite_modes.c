/* test_sqlite_modes.c - new files and folders are private under any umask, and existing ones keep their modes. */
#include <ftw.h>
#include <sys/stat.h>

#include <lambdainvoke/sqlite.h>

#include "support/fixture.h"
#include "support/place.h"

#define MUST(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, err.text)

static li_error err = LI_ERROR_INIT;
static int n_files;

static li_engine *open_and_send(void)
{
    li_engine *jobs;

    MUST(li_jobs_open(&jobs, li_part_sqlite(), file_of(0, ""), NULL, NULL, &err));
    MUST(li_function_add(jobs, "mail", echo, NULL, &err));
    MUST(li_invoke_event(jobs, "mail", LI_Z, "{}", LI_Z, NULL, NULL, &err));
    return jobs;
}

static unsigned mode_of(const char *suffix)
{
    struct stat info;

    ck_assert_int_eq(stat(file_of(0, suffix), &info), 0);
    return info.st_mode & 0777;
}

static int check_private(const char *path, const struct stat *info, int type, struct FTW *position)
{
    (void)position;
    ck_assert_msg((info->st_mode & 0777) == (type == FTW_D ? 0700 : 0600), "%s has mode %o", path, info->st_mode);
    if (type != FTW_D)
        n_files++;
    return 0;
}

static int remove_entry(const char *path, const struct stat *info, int type, struct FTW *position)
{
    (void)info;
    (void)type;
    (void)position;
    return remove(path);
}

START_TEST(test_a_new_queue_its_backup_and_its_records_are_private)
{
    li_destination folder;
    li_engine *jobs;

    umask(0);
    jobs = open_and_send();
    MUST(li_sqlite_control_listen(jobs, &err));
    MUST(li_sqlite_backup(file_of(0, ""), LI_Z, file_of(1, ""), LI_Z, &err));
    MUST(li_destination_directory_new(here.dir, &folder, &err));
    MUST(li_destination_add(jobs, "app://records", LI_Z, &folder, &err));
    MUST(li_function_set_option(jobs, "mail", LI_OPTION_ON_SUCCESS, 0, "app://records", &err));
    MUST(li_engine_run_until_idle(jobs, NULL));
    n_files = 0;
    ck_assert_int_eq(nftw(here.dir, check_private, 10, FTW_PHYS), 0);
    ck_assert_int_eq(n_files, 7); /* the file, -wal, -shm, -lock, -control, the backup and a record */
    MUST(li_engine_free(jobs));
    ck_assert_int_eq(nftw(here.dir, remove_entry, 10, FTW_DEPTH | FTW_PHYS), 0);
}
END_TEST

START_TEST(test_a_queue_keeps_its_mode_and_its_other_files_follow)
{
    static const struct {
        unsigned file;
        unsigned lock;
    } modes[] = { { 0660, 0660 }, { 0644, 0600 }, { 0600, 0600 } };

    umask(077);
    MUST(li_engine_free(open_and_send()));
    for (size_t i = 0; i < sizeof modes / sizeof modes[0]; i++) {
        li_engine *jobs;

        ck_assert_int_eq(chmod(file_of(0, ""), modes[i].file), 0);
        jobs = open_and_send();
        ck_assert_uint_eq(mode_of(""), modes[i].file);
        ck_assert_uint_eq(mode_of("-wal"), modes[i].file);
        ck_assert_uint_eq(mode_of("-shm"), modes[i].file);
        ck_assert_uint_eq(mode_of("-lock"), modes[i].lock);
        MUST(li_engine_free(jobs));
    }
}
END_TEST

Suite *suite_sqlite_modes(void);
Suite *suite_sqlite_modes(void)
{
    Suite *suite = suite_create("sqlite_modes");
    TCase *c = tcase_create("modes");

    tcase_set_timeout(c, 60);
    tcase_add_checked_fixture(c, set_up_place, tear_down_place);
    tcase_add_test(c, test_a_new_queue_its_backup_and_its_records_are_private);
    tcase_add_test(c, test_a_queue_keeps_its_mode_and_its_other_files_follow);
    suite_add_tcase(suite, c);
    return suite;
}
