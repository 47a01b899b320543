/* dates.c - the engine's two scales of time, and how it notices that the wall clock has been set.
 *
 * The steady time begins as Unix time and then advances with the monotonic clock. Everything that measures a duration uses
 * it, and queues store it. A date is the steady time plus an offset, which changes when the wall clock steps or the machine
 * has been suspended. Any thread may notice that, without a lock. The timer of event/dated.c then moves what waits for a
 * date. On a virtual clock the offset is always 0. */
#include "engine/base/timers.h"

#include "base/cold.h"

enum {
    STEP_MS = 1000, /* a smaller difference is ignored, because a wall clock may count in whole seconds */
    READING_MS = 50 /* readings that took longer, because the thread was preempted, are not used */
};

static int64_t known_offset(const li_engine *engine)
{
    return atomic_load_explicit(&engine->dates.offset_ms, memory_order_relaxed);
}

static int is_step(int64_t difference_ms)
{
    return difference_ms > STEP_MS || difference_ms < -STEP_MS;
}

/* Readers of the time have a const engine. They change only atomics, which cache what the clocks say. */
static LII_COLD void measure_step(const li_engine *reader)
{
    li_engine *engine = (li_engine *)(uintptr_t)reader;
    long long known_ms = known_offset(engine);
    uint64_t before_ms = lii_engine_steady_ms(engine);
    uint64_t wall_ms = li_clock_wall_ms(engine->clock);
    uint64_t after_ms = lii_engine_steady_ms(engine);
    int64_t offset_ms = (int64_t)(wall_ms - after_ms);

    if (after_ms - before_ms > READING_MS || !is_step(offset_ms - known_ms))
        return;
    if (atomic_compare_exchange_strong(&engine->dates.offset_ms, &known_ms, offset_ms))
        lii_dates_touch(engine);
}

static void compare_clocks(const li_engine *engine, uint64_t now_ns)
{
    uint64_t wall_ms;

    if (engine->is_virtual)
        return;
    wall_ms = li_clock_wall_ms(engine->clock);
    if (is_step((int64_t)(wall_ms - lii_ms_of_ns(engine, now_ns)) - known_offset(engine)))
        measure_step(engine);
}

uint64_t lii_engine_steady_ms(const li_engine *engine)
{
    return lii_ms_of_ns(engine, lii_now_ns(engine));
}

int64_t lii_engine_offset_ms(const li_engine *engine)
{
    if (!engine->is_virtual)
        compare_clocks(engine, lii_now_ns(engine));
    return known_offset(engine);
}

uint64_t lii_engine_date_of(const li_engine *engine, uint64_t steady_ms)
{
    return lii_shift_ms(steady_ms, known_offset(engine));
}

uint64_t lii_engine_steady_of(const li_engine *engine, uint64_t date_ms)
{
    return lii_shift_ms(date_ms, -known_offset(engine));
}

uint64_t lii_date_of_ns(const li_engine *engine, uint64_t ns)
{
    return lii_shift_ms(lii_ms_of_ns(engine, ns), lii_engine_offset_ms(engine));
}

uint64_t li_engine_now_ms(const li_engine *engine)
{
    uint64_t now_ns = lii_now_ns(engine);

    compare_clocks(engine, now_ns);
    return lii_engine_date_of(engine, lii_ms_of_ns(engine, now_ns));
}

void lii_dates_look_locked(li_engine *engine, uint64_t now_ns)
{
    if (engine->is_virtual)
        return;
    if (now_ns >= engine->dates.next_look_ns) {
        engine->dates.next_look_ns = now_ns + LI_MS_NS;
        compare_clocks(engine, now_ns);
    }
    if (engine->dates.next_save_ns != 0 && now_ns >= engine->dates.next_save_ns) {
        engine->dates.next_save_ns = now_ns + LI_HOUR_NS;
        lii_dates_touch(engine);
    }
    if (lii_dates_are_stale(engine) && engine->dates.timer.state == 0)
        lii_timer_set_locked(engine, &engine->dates.timer, 0); /* without memory, the next look tries again */
}

/* The time since the previous run counts only if the wall clock can tell it. Otherwise the steady time goes on where it
 * was. Such a machine will not know the time at its next boot either, so the queue stores the steady time every hour. */
LII_COLD void lii_dates_resume(void *user, uint64_t steady_ms, int64_t offset_ms)
{
    li_engine *engine = user;
    uint64_t wall_ms = engine->open_ms;
    uint64_t last_date_ms = lii_shift_ms(steady_ms, offset_ms);
    int was_set_meanwhile = last_date_ms < LII_CLOCK_IS_SET_MS && wall_ms >= LII_CLOCK_IS_SET_MS;

    engine->open_ms = steady_ms;
    if (wall_ms >= last_date_ms && !was_set_meanwhile)
        engine->open_ms += wall_ms - last_date_ms;
    if (wall_ms < LII_CLOCK_IS_SET_MS || wall_ms + STEP_MS < last_date_ms)
        engine->dates.next_save_ns = engine->open_ns + LI_HOUR_NS;
    atomic_store(&engine->dates.offset_ms, (int64_t)(wall_ms - engine->open_ms));
}
