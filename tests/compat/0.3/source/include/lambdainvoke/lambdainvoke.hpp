/* lambdainvoke.hpp - a header-only C++17 wrapper. It has a movable engine, takes any callable as a handler, and throws exceptions.
 *
 *     lambdainvoke::engine engine;
 *     engine.function("double", [](std::string_view n) { return std::to_string(2 * std::stol(std::string(n))); });
 *     engine.invoke("double", "21");                  // "42"
 *     auto event = engine.send("double", "21");       // asynchronous; it runs when the clock advances
 *     engine.advance(std::chrono::minutes(3));
 *
 * engine.get() returns the li_engine, for the rest of the C API. */
#ifndef LAMBDAINVOKE_LAMBDAINVOKE_HPP
#define LAMBDAINVOKE_LAMBDAINVOKE_HPP

#include <lambdainvoke/lambdainvoke.h>

#include <chrono>
#include <cstdlib>
#include <exception>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <typeinfo>
#include <utility>

#include <cxxabi.h>

namespace lambdainvoke {

/* A call to the library failed. status() is an LI_E_* code, and what() is the message. */
class error : public std::runtime_error {
public:
    explicit error(li_status status, const li_error *detail = nullptr)
        : std::runtime_error(detail && detail->text[0] ? detail->text : li_strerror(status)), status_(status),
          detail_(detail ? detail->detail : 0)
    {
    }
    li_status status() const noexcept { return status_; }
    int32_t detail() const noexcept { return detail_; }   /* LI_DETAIL_… */

private:
    li_status status_;
    int32_t detail_;
};

/* The handler failed. what() is the error document that the caller receives. */
class function_error : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

inline void check(li_status status, const li_error *detail = nullptr)
{
    if (status != LI_OK)
        throw error(status, detail);
}

/* The optional second parameter of a handler. It is valid while the handler runs. */
class context {
public:
    explicit context(li_invocation *invocation) noexcept : invocation_(invocation) {}
    std::string_view request_id() const { return li_invocation_get_request_id(invocation_); }
    uint32_t attempt() const { return li_invocation_get_attempt(invocation_); }
    std::chrono::milliseconds remaining() const { return std::chrono::milliseconds(li_invocation_remaining_ms(invocation_)); }
    void log(std::string_view line) const { check(li_invocation_log(invocation_, line.data(), line.size())); }
    /* On a virtual clock, adds this time to the duration of the invocation. */
    void simulate(std::chrono::nanoseconds time) const { li_invocation_simulate(invocation_, static_cast<uint64_t>(time.count())); }
    li_invocation *get() const noexcept { return invocation_; }

private:
    li_invocation *invocation_;
};

namespace internal {

struct clock_end {
    void operator()(li_clock *clock) const noexcept { li_clock_free(clock); }
};

struct engine_end {
    void operator()(li_engine *engine) const noexcept
    {
        if (li_engine_free(engine) == LI_E_BUSY) {
            li_engine_stop(engine, UINT64_MAX, nullptr, nullptr);
            li_engine_free(engine);
        }
    }
};

template <class Handler> auto call(Handler &handler, std::string_view payload, context &around)
{
    if constexpr (std::is_invocable_v<Handler &, std::string_view, context &>)
        return handler(payload, around);
    else
        return handler(payload);
}

template <class Handler> int32_t run(li_invocation *invocation, void *, void *user)
{
    try {
        auto &handler = *static_cast<Handler *>(user);
        size_t len = 0;
        const char *payload = li_invocation_get_payload(invocation, &len);
        context around(invocation);
        if constexpr (std::is_void_v<decltype(call(handler, {}, around))>) {
            call(handler, { payload, len }, around);
            return LI_DONE;
        } else {
            const auto &result = call(handler, { payload, len }, around);
            const std::string_view answer(result);
            return li_invocation_respond(invocation, answer.data(), answer.size()) == LI_OK ? LI_DONE : LI_FAILED;
        }
#ifdef __GLIBCXX__
    } catch (abi::__forced_unwind &) {   /* pthread_cancel: swallowing it would abort the process */
        throw;
#endif
    } catch (const std::exception &failure) {
        int status = 0;
        std::unique_ptr<char, decltype(&std::free)> name(abi::__cxa_demangle(typeid(failure).name(), nullptr, nullptr, &status), &std::free);
        li_invocation_fail(invocation, name ? name.get() : "std::exception", failure.what());
    } catch (...) {
        li_invocation_fail(invocation, "exception", "the handler threw an exception that is not a std::exception");
    }
    return LI_FAILED;
}

} // namespace internal

class engine {
public:
    /* Creates an engine on a virtual clock, which moves only in advance(). */
    engine() : engine(default_options()) {}

    /* Creates an engine on the system clock, with this number of worker threads. */
    explicit engine(uint32_t workers) : engine(default_options(), workers) {}

    /* The same two with options, such as a region, a logger or a persistent queue. Begin with LI_ENGINE_OPTIONS_INIT. If options.clock is
     * set, the engine runs on that clock, which must outlive it. */
    explicit engine(li_engine_options options)
    {
        li_clock *clock = nullptr;
        if (!options.clock) {
            check(li_clock_virtual_new(options.allocator, nullptr, &clock));
            clock_.reset(options.clock = clock);
        }
        make(options);
    }

    engine(const li_engine_options &options, uint32_t workers)
    {
        li_error detail = LI_ERROR_INIT;
        make(options);
        check(li_engine_start(get(), workers, &detail), &detail);
    }

    engine(engine &&) = default;
    engine &operator=(engine &&other) noexcept
    {
        engine_.swap(other.engine_);   /* the engine must be freed before its clock */
        clock_.swap(other.clock_);
        return *this;
    }

    /* Registers a callable that takes the payload, and optionally a context &. It returns the response as JSON, and an exception that it
     * throws becomes a function error. spec has the function's other settings. */
    template <class Handler> void function(const std::string &name, Handler handler, li_function_spec spec = LI_FUNCTION_SPEC_INIT)
    {
        static_assert(std::is_invocable_v<Handler &, std::string_view> || std::is_invocable_v<Handler &, std::string_view, context &>,
                      "a handler must take (std::string_view payload) or (std::string_view payload, lambdainvoke::context &)");
        li_error detail = LI_ERROR_INIT;
        spec.name = { name.data(), name.size() };
        spec.handler = &internal::run<Handler>;
        spec.user = new Handler(std::move(handler));
        spec.release = [](void *user) { delete static_cast<Handler *>(user); };
        check(li_function_register(get(), &spec, nullptr, &detail), &detail);
    }

    /* Invokes synchronously and returns the response. Throws function_error if the handler fails. */
    std::string invoke(std::string_view name, std::string_view payload = "{}")
    {
        struct result : li_invoke_result {
            result() : li_invoke_result(LI_INVOKE_RESULT_INIT) {}
            result(const result &) = delete;
            result &operator=(const result &) = delete;
            ~result() { li_invoke_result_fini(this); }
        } answer;
        li_error detail = LI_ERROR_INIT;
        check(li_invoke(get(), name.data(), name.size(), payload.data(), payload.size(), nullptr, &answer, &detail), &detail);
        std::string text(answer.payload ? answer.payload : "", answer.payload_len);
        if (answer.function_error != LI_FUNCTION_ERROR_NONE)
            throw function_error(text);
        return text;
    }

    /* Invokes asynchronously. */
    li_id send(std::string_view name, std::string_view payload = "{}")
    {
        li_error detail = LI_ERROR_INIT;
        li_id id;
        check(li_invoke_event(get(), name.data(), name.size(), payload.data(), payload.size(), nullptr, &id, &detail), &detail);
        return id;
    }

    /* Returns the outcome of an event, without its invocation record. */
    li_outcome outcome(const li_id &id) const
    {
        li_outcome outcome = LI_OUTCOME_INIT;
        check(li_event_outcome(get(), &id, &outcome));
        li_outcome_fini(&outcome);
        return outcome;
    }

    /* Advances the virtual clock, and runs everything that becomes due on the way. */
    void advance(std::chrono::nanoseconds time) { check(li_clock_advance(clock(), static_cast<uint64_t>(time.count()), nullptr)); }

    li_engine *get() const noexcept { return engine_.get(); }
    li_clock *clock() const noexcept { return engine_ ? li_engine_get_clock(get()) : nullptr; }

private:
    static li_engine_options default_options() noexcept { return LI_ENGINE_OPTIONS_INIT; }

    void make(const li_engine_options &options)
    {
        li_error detail = LI_ERROR_INIT;
        li_engine *made = nullptr;
        check(li_engine_new(&made, &options, &detail), &detail);
        engine_.reset(made);
    }

    std::unique_ptr<li_clock, internal::clock_end> clock_;     /* the virtual clock, if this object created it; destroyed after the engine */
    std::unique_ptr<li_engine, internal::engine_end> engine_;
};

} // namespace lambdainvoke

#endif
