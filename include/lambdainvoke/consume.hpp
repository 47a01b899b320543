/* consume.hpp - the records and options of a consumer in C++17. Include lambdainvoke.hpp, which includes this header and
 * has engine::consume. The guide consume.md teaches both, and batch.h and consume.h have the rules. */
#ifndef LAMBDAINVOKE_CONSUME_HPP
#define LAMBDAINVOKE_CONSUME_HPP

#include <lambdainvoke/lambdainvoke.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace lambdainvoke
{

/* A view of a record's bytes, which is valid as long as the record. Absent bytes look empty, except to has_value(). */
class bytes : public std::string_view
{
  public:
    bytes() noexcept = default;
    explicit bytes(li_slice slice) noexcept : std::string_view(slice.ptr, slice.len)
    {
    }
    bool has_value() const noexcept
    {
        return data() != nullptr;
    }
    /* For templates that need exactly this type, such as std::format. */
    std::string_view view() const noexcept
    {
        return *this;
    }
    /* Copies the bytes. */
    operator std::string() const
    {
        return { begin(), end() };
    }
};

/* A header or message attribute. */
struct record_header {
    bytes name;
    bytes type;
    bytes value;
};

/* A view of an li_batch_record, which is valid until its handler returns. */
class record
{
  public:
    explicit record(const li_batch_record *plain) noexcept : record_(plain)
    {
    }
    bytes value() const noexcept
    {
        return bytes(record_->value);
    }
    bytes key() const noexcept
    {
        return bytes(record_->key);
    }
    bytes id() const noexcept
    {
        return bytes(record_->id);
    }
    bytes partition() const noexcept
    {
        return bytes(record_->partition);
    }
    bytes position() const noexcept
    {
        return bytes(record_->position);
    }
    bytes routing_key() const noexcept
    {
        return bytes(record_->routing_key);
    }
    bytes exchange() const noexcept
    {
        return bytes(record_->exchange);
    }
    /* The value of the last header of this name, or an absent value if no header has it. */
    bytes header(const std::string &name) const noexcept
    {
        const li_record_attribute *found = li_batch_header(record_, name.c_str());
        return found ? bytes(found->value) : bytes();
    }
    std::vector<record_header> headers() const
    {
        std::vector<record_header> all;
        all.reserve(record_->n_headers);
        for (size_t i = 0; i < record_->n_headers; i++) {
            const li_record_attribute &each = record_->headers[i];
            all.push_back({ bytes(each.name), bytes(each.type), bytes(each.value) });
        }
        return all;
    }
    /* When it was sent, or the epoch if that is unknown. A producer can set a time that nanoseconds cannot hold. */
    std::chrono::time_point<std::chrono::system_clock, std::chrono::milliseconds> time() const noexcept
    {
        const std::chrono::milliseconds since_epoch(static_cast<int64_t>(record_->time_ms));
        return std::chrono::time_point<std::chrono::system_clock, std::chrono::milliseconds>(since_epoch);
    }
    uint32_t attempt() const noexcept
    {
        return record_->attempt;
    }
    uint32_t index() const noexcept
    {
        return record_->index;
    }
    const li_batch_record *get() const noexcept
    {
        return record_;
    }

  private:
    const li_batch_record *record_;
};

/* Makes a record's handler, as engine::consume takes it, into a batch's handler for engine::function (li_batch_each). */
template <class Handler> struct each_record {
    explicit each_record(Handler callable) : handler(std::move(callable))
    {
    }
    Handler handler;
};

namespace internal
{

using dead_letter_receiver = std::function<void(const record &, std::string_view)>;

} // namespace internal

/* The options of engine::consume. li_consume_options has their defaults, which 0 and "" stand for. */
class consume_options
{
  public:
    consume_options &group(std::string name)
    {
        group_ = std::move(name);
        return *this;
    }
    consume_options &parallel(uint32_t at_once) noexcept
    {
        options_.parallel = at_once;
        return *this;
    }
    consume_options &attempts(uint32_t most) noexcept
    {
        options_.attempts = most;
        return *this;
    }
    /* An existing topic or queue beside the source. */
    consume_options &dead_letters(std::string name)
    {
        dead_letters_ = std::move(name);
        return *this;
    }
    /* A callable instead of a name, which takes (const record &, std::string_view error). Several workers may call it at
     * once. If it throws, the record waits and is offered again. */
    template <class Receiver,
              class = std::enable_if_t<std::is_invocable_v<Receiver &, const record &, std::string_view>>>
    consume_options &dead_letters(Receiver receiver)
    {
        static_assert(std::is_void_v<std::invoke_result_t<Receiver &, const record &, std::string_view>>,
                      "a dead-letter callback must return void; throw an exception to refuse the record");
        on_dead_letter_ = std::move(receiver);
        return *this;
    }
    /* Use the queue's own redrive policy or dead-letter exchange instead (LI_CONSUME_QUEUE_DEAD_LETTERS). */
    consume_options &queue_dead_letters() noexcept
    {
        options_.flags |= LI_CONSUME_QUEUE_DEAD_LETTERS;
        return *this;
    }
    /* While every record fails, slow down and count no attempts (LI_CONSUME_CIRCUIT_BREAKER). */
    consume_options &circuit_breaker() noexcept
    {
        options_.flags |= LI_CONSUME_CIRCUIT_BREAKER;
        return *this;
    }
    consume_options &timeout(std::chrono::milliseconds of_attempt) noexcept
    {
        options_.timeout_ms = static_cast<uint32_t>(std::clamp<int64_t>(of_attempt.count(), 0, UINT32_MAX));
        return *this;
    }
    consume_options &memory(uint64_t n_bytes) noexcept
    {
        options_.memory_bytes = n_bytes;
        return *this;
    }
    consume_options &function(std::string name)
    {
        function_ = std::move(name);
        return *this;
    }

  private:
    friend class engine;

    /* The result points into this object, and has no callbacks. */
    li_consume_options get() const noexcept
    {
        li_consume_options options = options_;
        options.group = group_.c_str();
        options.dead_letters = dead_letters_.c_str();
        options.function = function_.c_str();
        return options;
    }

    li_consume_options options_ = LI_CONSUME_OPTIONS_INIT;
    std::string group_;
    std::string dead_letters_;
    std::string function_;
    internal::dead_letter_receiver on_dead_letter_;
};

} // namespace lambdainvoke

#endif
