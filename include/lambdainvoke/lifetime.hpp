/* lifetime.hpp - the end of a C++ engine, which its responders and running calls may outlive. All of it is internal. */
#ifndef LAMBDAINVOKE_LIFETIME_HPP
#define LAMBDAINVOKE_LIFETIME_HPP

#include <lambdainvoke/backends.hpp>

#include <atomic>
#include <mutex>
#include <thread>
#include <unordered_set>

namespace lambdainvoke
{

namespace internal
{

struct clock_end {
    void operator()(li_clock *clock) const noexcept
    {
        li_clock_free(clock);
    }
};

/* Owns an li_engine until end(). The engine object, its handlers and their responders share it. */
class lifetime : public std::enable_shared_from_this<lifetime>
{
  public:
    /* Keeps the li_engine from being freed during a call that runs handlers, waits for them, or responds. */
    class use
    {
      public:
        explicit use(lifetime *life) noexcept : life_(life), outer_(std::exchange(innermost(), this))
        {
            if (life_) /* null after a move */
                life_->n_uses_++;
        }
        use(const use &) = delete;
        use &operator=(const use &) = delete;
        ~use()
        {
            innermost() = outer_;
            if (life_)
                life_->n_uses_--;
            if (to_end_)
                to_end_->end();
        }

      private:
        friend class lifetime;

        static use *&innermost() noexcept
        {
            static thread_local use *of_thread = nullptr;
            return of_thread;
        }

        lifetime *life_;
        use *outer_;
        std::shared_ptr<lifetime> to_end_; /* set if the engine object was destroyed during the call */
    };

    li_engine *plain = nullptr;
    std::atomic<bool> has_stop_timed_out{ false }; /* otherwise workers wait for each responder until its timeout */
    /* The logger, and a virtual clock that the wrapper has created, are destroyed after the engine. */
    warning_sink logger;
    std::unique_ptr<li_clock, clock_end> clock;
    /* Only a test has these. They are pointers, so that other programs do not link the test kit. */
    void (*advance_test)(li_engine *test, uint64_t duration_ns) = nullptr;
    std::string (*invoke_test)(li_engine *test, const std::string &name, std::string_view payload) = nullptr;
    void (*free_test)(li_engine *test) = nullptr;

    /* Without workers, nothing has obliged the application to declare its callables' variables before the engine, so no
     * callable is called from now on. A thread cannot wait for itself. Inside a handler or callback, the end is therefore
     * left to the call that runs it, or else to a new thread. */
    void end() noexcept
    {
        const li_status status = li_engine_close(plain, 0, nullptr, nullptr);
        skips_callables_ = li_config_set(plain, "close.callbacks", 0, nullptr) == LI_OK; /* it fails with workers */
        if (status == LI_E_FORKED)
            has_ended_ = true;
        else if (use *running = use_on_this_thread())
            running->to_end_ = weak_from_this().lock();
        else if (status == LI_E_MISUSE)
            finish_on_new_thread();
        else
            finish();
    }

    /* If this is false during a use, the engine exists until that use ends. */
    bool has_ended() const noexcept
    {
        return has_ended_;
    }

    /* For the callbacks that the library must still call, so that they free their memory. */
    bool skips_callables() const noexcept
    {
        return skips_callables_;
    }

    /* With workers, the end interrupts only the invocations that have a responder. Nothing protects other holders. */
    void add_open(const li_invocation *invocation)
    {
        const std::lock_guard<std::mutex> locked(lock_);
        open_.insert(invocation);
    }
    void remove_open(const li_invocation *invocation) noexcept
    {
        const std::lock_guard<std::mutex> locked(lock_);
        open_.erase(invocation);
    }

  private:
    static constexpr uint64_t grace_ms = 3000; /* the default timeout of a function */

    static int32_t may_interrupt(void *user, const li_invocation *invocation) noexcept
    {
        auto &self = *static_cast<lifetime *>(user);
        const std::lock_guard<std::mutex> locked(self.lock_);
        return self.has_stop_timed_out && self.open_.count(invocation) > 0;
    }

    use *use_on_this_thread() const noexcept
    {
        use *each = use::innermost();
        while (each && each->life_ != this)
            each = each->outer_;
        return each;
    }

    void finish_on_new_thread() noexcept
    {
        if (internal::caught([&] { std::thread([self = shared_from_this()] { self->finish(); }).detach(); }))
            li_part_log(plain, LI_LOG_ERROR,
                        "cannot create a thread to free the engine; destroy it outside its handlers and callbacks");
    }

    /* On a virtual clock, a call on another thread ends by itself, because it advances the clock. */
    void finish() noexcept
    {
        const bool is_virtual = li_clock_is_virtual(li_engine_get_clock(plain)) != 0;
        if (!is_virtual)
            li_engine_close(plain, grace_ms, &may_interrupt, this);
        has_ended_ = true;
        while (n_uses_ > 0) {
            std::this_thread::sleep_for(std::chrono::milliseconds(1));
            if (!is_virtual) /* the call may have become pending only now */
                li_engine_close(plain, grace_ms, &may_interrupt, this);
        }
        if (is_virtual)
            li_engine_close(plain, grace_ms, &may_interrupt, this);
        if (free_test)
            free_test(plain);
        else if (li_engine_free(plain) == LI_E_BUSY)
            li_engine_discard(plain);
        clock.reset();
        logger = {};
    }

    std::atomic<bool> has_ended_{ false };
    std::atomic<bool> skips_callables_{ false };
    std::atomic<size_t> n_uses_{ 0 };
    std::mutex lock_; /* guards open_ */
    std::unordered_set<const li_invocation *> open_;
};

using shared_lifetime = std::shared_ptr<lifetime>;

} // namespace internal

} // namespace lambdainvoke

#endif
