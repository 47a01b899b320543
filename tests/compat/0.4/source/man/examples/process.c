#include <lambdainvoke/process.h>
#include <pthread.h>
#include <stdio.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t ended = PTHREAD_COND_INITIALIZER;
static int is_ended;

static void on_output(void *user, const char *text, size_t len)
{
    (void)user;
    printf("it says: %.*s", (int)len, text);
}

static void on_end(void *user, int32_t status, int32_t is_out_of_memory)
{
    (void)user;
    (void)is_out_of_memory;
    printf("it has ended with %d\n", (int)status);
    pthread_mutex_lock(&lock);
    is_ended = 1;
    pthread_cond_signal(&ended);
    pthread_mutex_unlock(&lock);
}

int main(void)
{
    const char *const arguments[] = { "sh", "-c", "sleep 1000 & echo \"hello, $NAME\"; exit 3", NULL };
    const char *const environment[] = { "PATH=/usr/bin:/bin", "NAME=world", NULL };
    li_process_options options = LI_PROCESS_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;
    li_processes *processes;
    li_process *process;

    options.arguments = arguments;
    options.environment = environment;
    options.on_output = on_output;
    options.on_end = on_end;
    if (li_processes_new(&processes, &err) != LI_OK || li_process_start(processes, &options, &process, &err) != LI_OK) {
        fprintf(stderr, "%s\n", err.text);
        return 1;
    }
    pthread_mutex_lock(&lock);
    while (!is_ended)
        pthread_cond_wait(&ended, &lock);
    pthread_mutex_unlock(&lock);
    li_process_free(process);
    li_processes_free(processes); /* the sleep in the background went with its shell */
    return 0;
}
