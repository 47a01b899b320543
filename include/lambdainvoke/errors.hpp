/* errors.hpp - the exceptions of the C++ wrapper, and the conversions that all its headers use. */
#ifndef LAMBDAINVOKE_ERRORS_HPP
#define LAMBDAINVOKE_ERRORS_HPP

#include <lambdainvoke/lambdainvoke.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <exception>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <typeinfo>

#include <cxxabi.h>

namespace lambdainvoke
{

/* A call to the library failed. status() is an LI_E_* code, and what() is the message. */
class error : public std::runtime_error
{
  public:
    explicit error(li_status status, const li_error *detail = nullptr)
        : std::runtime_error(detail && detail->text[0] ? detail->text : li_strerror(status)), status_(status),
          detail_(detail ? detail->detail : 0)
    {
    }
    error(li_status status, const std::string &message, int32_t detail = 0)
        : std::runtime_error(message), status_(status), detail_(detail)
    {
    }
    li_status status() const noexcept
    {
        return status_;
    }
    /* An LI_DETAIL_* code. */
    int32_t detail() const noexcept
    {
        return detail_;
    }

  private:
    li_status status_;
    int32_t detail_;
};

/* The handler failed. what() is the error document that the caller receives. */
class function_error : public std::runtime_error
{
  public:
    using std::runtime_error::runtime_error;
};

/* Throws an error unless the status of a C function is LI_OK. */
inline void check(li_status status, const li_error *detail = nullptr)
{
    if (status != LI_OK)
        throw error(status, detail);
}

/* Returns an event's ID as context::request_id and `lambdainvoke failed` show it. */
inline std::string to_string(const li_id &id)
{
    char text[LI_ID_TEXT_SIZE];
    li_id_format(&id, text);
    return text;
}

/* The reverse of to_string. */
inline li_id parse_id(std::string_view text)
{
    li_id id;
    if (li_id_parse(text.data(), text.size(), &id) != LI_OK)
        throw error(LI_E_INVALID, "an event's ID must be a UUID, but is \"" + std::string(text) + "\"");
    return id;
}

/* A handler throws this to fail, and to have its event retried after this delay (li_invocation_retry_after). */
class retry_after : public std::runtime_error
{
  public:
    retry_after(std::chrono::milliseconds wait, const std::string &message) : std::runtime_error(message), delay_(wait)
    {
    }
    std::chrono::milliseconds delay() const noexcept
    {
        return delay_;
    }

  private:
    std::chrono::milliseconds delay_;
};

/* A handler throws this to fail for good (li_invocation_no_retry), and a destination to discard a record. */
class no_retry : public std::runtime_error
{
  public:
    using std::runtime_error::runtime_error;
};

/* A handler throws this to run again after the delay, without using up an attempt (li_invocation_snooze). */
class snooze : public std::runtime_error
{
  public:
    explicit snooze(std::chrono::milliseconds wait) : std::runtime_error("only a queued event can snooze"), delay_(wait)
    {
    }
    std::chrono::milliseconds delay() const noexcept
    {
        return delay_;
    }

  private:
    std::chrono::milliseconds delay_;
};

namespace internal
{

/* A negative duration would become centuries as an unsigned number. */
inline uint64_t forward_ns(const char *caller, std::chrono::nanoseconds time)
{
    if (time.count() < 0)
        throw error(LI_E_INVALID, std::string(caller) + " needs a duration of 0 or more, but got " +
                                      std::to_string(time.count()) + " ns");
    return static_cast<uint64_t>(time.count());
}

/* A duration in the past counts as none. */
inline uint64_t milliseconds(std::chrono::milliseconds time) noexcept
{
    return time.count() > 0 ? static_cast<uint64_t>(time.count()) : 0;
}

inline li_slice slice(const std::optional<std::string> &text) noexcept
{
    return text ? li_slice{ text->data(), text->size() } : li_slice{ nullptr, 0 };
}

inline li_slice slice_of(std::string_view text) noexcept
{
    return { text.data() ? text.data() : "", text.size() };
}

inline std::string text_of(li_slice text)
{
    return text.ptr ? std::string(text.ptr, text.len) : std::string();
}

/* Calls a C function whose last parameter is an li_error, and throws if it fails. */
template <class Function, class... Arguments> void checked(Function function, Arguments... arguments)
{
    li_error detail = LI_ERROR_INIT;
    lambdainvoke::check(function(arguments..., &detail), &detail);
}

/* Runs work inside a C callback, and returns its exception, which must not unwind through the library. */
template <class Work> std::exception_ptr caught(Work work)
{
    try {
        work();
#ifdef __GLIBCXX__
    } catch (abi::__forced_unwind &) { /* pthread_cancel: swallowing it would abort the process */
        throw;
#endif
    } catch (...) {
        return std::current_exception();
    }
    return nullptr;
}

/* Calls list with a C callback and its user. The callback passes each item to each, until that throws. */
template <class Item, class List, class Visitor> void visit(List list, Visitor each)
{
    struct listing {
        Visitor &each;
        std::exception_ptr failure;
    } state{ each, nullptr };
    const auto next = [](void *user, const Item *item) {
        auto &to = *static_cast<listing *>(user);
        if (!to.failure)
            to.failure = internal::caught([&] { to.each(*item); });
    };
    list(+next, &state);
    if (state.failure)
        std::rethrow_exception(state.failure);
}

/* Calls report with the class and the message of an exception. typeid would not compile with -fno-rtti. */
template <class Reporter> void describe(const std::exception_ptr &failure, Reporter report)
{
    try {
        std::rethrow_exception(failure);
    } catch (const std::exception &thrown) {
        int status = 0;
        std::unique_ptr<char, decltype(&std::free)> name(
            abi::__cxa_demangle(abi::__cxa_current_exception_type()->name(), nullptr, nullptr, &status), &std::free);
        report(name ? name.get() : "std::exception", thrown.what());
    } catch (...) {
        report("exception", "the handler threw an exception that is not a std::exception");
    }
}

/* Returns the text as a JSON string. */
inline std::string quoted(std::string_view text)
{
    static const char digits[] = "0123456789abcdef";
    std::string json = "\"";
    for (const char c : text) {
        const auto byte = static_cast<unsigned char>(c);
        if (byte < 0x20 || c == '"' || c == '\\')
            json += { '\\', 'u', '0', '0', digits[byte / 16], digits[byte % 16] };
        else
            json += c;
    }
    return json + '"';
}

inline std::chrono::system_clock::time_point date(uint64_t unix_ms) noexcept
{
    return std::chrono::system_clock::time_point(std::chrono::milliseconds(static_cast<int64_t>(unix_ms)));
}

} // namespace internal

} // namespace lambdainvoke

#endif
