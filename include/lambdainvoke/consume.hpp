/* consume.hpp - the records and options of a consumer in C++17. Include lambdainvoke.hpp, which includes this header and
 * has engine::consume. The guide consume.md teaches both, and batch.h and consume.h have the rules. */
#ifndef LAMBDAINVOKE_CONSUME_HPP
#define LAMBDAINVOKE_CONSUME_HPP

#include <lambdainvoke/errors.hpp>

#include <algorithm>
#include <chrono>
#include <functional>
#include <iterator>
#include <optional>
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

/* A view of an li_batch_record, which is valid until its handler returns, or with respond_later until the response. */
class record
{
  public:
    explicit record(const li_batch_record *plain) noexcept : record_(plain)
    {
    }
    bytes value() const noexcept
    {
        return bytes(get()->value);
    }
    bytes key() const noexcept
    {
        return bytes(get()->key);
    }
    bytes id() const noexcept
    {
        return bytes(get()->id);
    }
    bytes partition() const noexcept
    {
        return bytes(get()->partition);
    }
    bytes position() const noexcept
    {
        return bytes(get()->position);
    }
    bytes routing_key() const noexcept
    {
        return bytes(get()->routing_key);
    }
    bytes exchange() const noexcept
    {
        return bytes(get()->exchange);
    }
    bytes reply_to() const noexcept
    {
        return bytes(get()->reply_to);
    }
    bytes correlation_id() const noexcept
    {
        return bytes(get()->correlation_id);
    }
    bytes content_type() const noexcept
    {
        return bytes(get()->content_type);
    }
    /* The value of the last header of this name, or an absent value if no header has it. */
    bytes header(const std::string &name) const noexcept
    {
        const li_record_attribute *found = li_batch_header(get(), name.c_str());
        return found ? bytes(found->value) : bytes();
    }
    std::vector<record_header> headers() const
    {
        std::vector<record_header> all;
        all.reserve(get()->n_headers);
        for (size_t i = 0; i < get()->n_headers; i++) {
            const li_record_attribute &each = get()->headers[i];
            all.push_back({ bytes(each.name), bytes(each.type), bytes(each.value) });
        }
        return all;
    }
    /* When it was sent, or the epoch if that is unknown. A producer can set a time that nanoseconds cannot hold. */
    std::chrono::time_point<std::chrono::system_clock, std::chrono::milliseconds> time() const noexcept
    {
        const std::chrono::milliseconds since_epoch(static_cast<int64_t>(get()->time_ms));
        return std::chrono::time_point<std::chrono::system_clock, std::chrono::milliseconds>(since_epoch);
    }
    uint32_t attempt() const noexcept
    {
        return get()->attempt;
    }
    uint32_t index() const noexcept
    {
        return get()->index;
    }
    const li_batch_record *get() const noexcept
    {
        return invocation_ ? li_batch_get(invocation_, record_->index) : record_;
    }

  private:
    friend class batch;

    const li_batch_record *record_;
    li_invocation *invocation_ = nullptr; /* of a batch, in which each access counts as a read */
};

/* The records of one call, in the order of their partitions. A copy is valid as long as they are. Only one thread at a
 * time may call next and fail.
 *
 * Once a record has failed, the unread ones run again, so a handler may return at its first failure. A record counts as
 * read when an iterator or next returns it, or when a method of it or of its copy is called. Reading the first record
 * again begins a new pass, as with li_batch_get. */
class batch
{
  public:
    using value_type = record;

    class const_iterator
    {
      public:
        using iterator_category = std::random_access_iterator_tag;
        using value_type = record;
        using difference_type = std::ptrdiff_t;
        using pointer = const record *;
        using reference = const record &;

        const_iterator() noexcept = default;
        reference operator*() const noexcept
        {
            at_->get();
            return *at_;
        }
        pointer operator->() const noexcept
        {
            return &**this;
        }
        reference operator[](difference_type n) const noexcept
        {
            return *(*this + n);
        }
        const_iterator &operator+=(difference_type n) noexcept
        {
            at_ += n;
            return *this;
        }
        const_iterator &operator-=(difference_type n) noexcept
        {
            return *this += -n;
        }
        const_iterator &operator++() noexcept
        {
            return *this += 1;
        }
        const_iterator &operator--() noexcept
        {
            return *this -= 1;
        }
        const_iterator operator++(int) noexcept
        {
            return const_iterator(at_++);
        }
        const_iterator operator--(int) noexcept
        {
            return const_iterator(at_--);
        }
        friend const_iterator operator+(const_iterator it, difference_type n) noexcept
        {
            return it += n;
        }
        friend const_iterator operator+(difference_type n, const_iterator it) noexcept
        {
            return it += n;
        }
        friend const_iterator operator-(const_iterator it, difference_type n) noexcept
        {
            return it -= n;
        }
        friend difference_type operator-(const_iterator a, const_iterator b) noexcept
        {
            return a.at_ - b.at_;
        }
        friend bool operator==(const_iterator a, const_iterator b) noexcept
        {
            return a.at_ == b.at_;
        }
        friend bool operator!=(const_iterator a, const_iterator b) noexcept
        {
            return a.at_ != b.at_;
        }
        friend bool operator<(const_iterator a, const_iterator b) noexcept
        {
            return a.at_ < b.at_;
        }
        friend bool operator<=(const_iterator a, const_iterator b) noexcept
        {
            return a.at_ <= b.at_;
        }
        friend bool operator>(const_iterator a, const_iterator b) noexcept
        {
            return a.at_ > b.at_;
        }
        friend bool operator>=(const_iterator a, const_iterator b) noexcept
        {
            return a.at_ >= b.at_;
        }

      private:
        friend class batch;

        explicit const_iterator(const record *at) noexcept : at_(at)
        {
        }

        const record *at_ = nullptr;
    };

    explicit batch(li_invocation *invocation) : invocation_(invocation)
    {
        size_t n = 0;
        internal::checked(li_batch_read, invocation, &n);
        records_.reserve(n);
        for (size_t i = 0; i < n; i++)
            records_.emplace_back(li_batch_peek(invocation, i)).invocation_ = invocation;
    }
    const_iterator begin() const noexcept
    {
        return const_iterator(records_.data());
    }
    const_iterator end() const noexcept
    {
        return const_iterator(records_.data() + records_.size());
    }
    size_t size() const noexcept
    {
        return records_.size();
    }
    /* Throws std::out_of_range for a wrong index. */
    const record &operator[](size_t index) const
    {
        return records_.at(index);
    }
    /* The same, but the methods of the result leave the record unread. */
    record peek(size_t index) const
    {
        return record(records_.at(index).record_);
    }
    /* Unlike an iterator, this skips the records that a failure holds back (li_batch_next). */
    std::optional<record> next() const noexcept
    {
        const li_batch_record *plain = li_batch_next(invocation_);
        if (!plain)
            return std::nullopt;
        return record(plain);
    }
    /* Fails one record. The later records of its key run again after it. The others succeed if the handler reads them. */
    void fail(const record &failed, const std::string &message) const noexcept
    {
        li_batch_fail(invocation_, failed.record_, message.c_str());
    }
    void fail(const record &failed, const no_retry &why) const noexcept
    {
        li_invocation_no_retry(invocation_);
        li_batch_fail(invocation_, failed.record_, why.what());
    }
    void fail(const record &failed, const retry_after &why) const noexcept
    {
        li_invocation_retry_after(invocation_, internal::milliseconds(why.delay()));
        li_batch_fail(invocation_, failed.record_, why.what());
    }
    void fail(const record &failed, const snooze &why) const noexcept
    {
        li_invocation_snooze(invocation_, internal::milliseconds(why.delay()));
        li_batch_fail(invocation_, failed.record_, "the record snoozes");
    }

  private:
    li_invocation *invocation_;
    std::vector<record> records_;
};

/* Makes a record's handler, as engine::consume takes it, into a batch's handler for engine::function (li_batch_each). */
template <class Handler> struct each_record {
    explicit each_record(Handler callable) : handler(std::move(callable))
    {
    }
    Handler handler;
};

/* The same for a handler that takes a const batch &. */
template <class Handler> struct whole_batch {
    explicit whole_batch(Handler callable) : handler(std::move(callable))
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
    /* A call gets up to so many records. It begins with fewer when the oldest has waited this long. */
    consume_options &batch(uint32_t most, std::chrono::milliseconds wait = {}) noexcept
    {
        options_.batch_size = most;
        options_.batch_wait_ms = clamped(wait);
        return *this;
    }
    /* Keep the order of a whole partition or queue (LI_CONSUME_IN_ORDER). */
    consume_options &in_order() noexcept
    {
        options_.flags |= LI_CONSUME_IN_ORDER;
        return *this;
    }
    /* Limit the attempts of a record. By default, it is retried until it succeeds or its handler throws no_retry. */
    consume_options &attempts(int64_t most) noexcept
    {
        options_.attempts = static_cast<uint32_t>(std::min<int64_t>(most, LI_UNLIMITED_ATTEMPTS));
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
    /* Use the queue's redrive policy instead, or NAME-dead on RabbitMQ (LI_CONSUME_QUEUE_DEAD_LETTERS). */
    consume_options &queue_dead_letters() noexcept
    {
        options_.flags |= LI_CONSUME_QUEUE_DEAD_LETTERS;
        return *this;
    }
    /* Count no attempts while the circuit breaker is open (LI_CONSUME_CIRCUIT_BREAKER). */
    consume_options &circuit_breaker() noexcept
    {
        options_.flags |= LI_CONSUME_CIRCUIT_BREAKER;
        return *this;
    }
    consume_options &timeout(std::chrono::milliseconds of_attempt) noexcept
    {
        options_.timeout_ms = clamped(of_attempt);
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
    /* Declare a RabbitMQ queue. arguments is a JSON object, and flags are LI_DECLARE_*. */
    consume_options &declare(std::string arguments = {}, uint32_t flags = 0)
    {
        options_.flags |= LI_CONSUME_DECLARE;
        options_.queue_flags = flags;
        queue_arguments_ = std::move(arguments);
        return *this;
    }
    /* Add a binding of a RabbitMQ queue (li_consume_binding). With a type, the exchange is declared too. */
    consume_options &bind(std::string exchange, std::string routing_key, std::string exchange_type = {},
                          uint32_t exchange_flags = 0, std::string arguments = {})
    {
        bindings_.push_back({ std::move(exchange), std::move(routing_key), std::move(exchange_type),
                              std::move(arguments), exchange_flags });
        return *this;
    }
    consume_options &prefetch(uint32_t n_messages) noexcept
    {
        options_.prefetch = n_messages;
        return *this;
    }

  private:
    friend class engine;

    struct queue_binding {
        std::string exchange, routing_key, exchange_type, arguments;
        uint32_t exchange_flags;
    };

    static uint32_t clamped(std::chrono::milliseconds time) noexcept
    {
        return static_cast<uint32_t>(std::clamp<int64_t>(time.count(), 0, UINT32_MAX));
    }
    static const char *or_null(const std::string &text) noexcept
    {
        return text.empty() ? nullptr : text.c_str();
    }

    /* The result points into this object and into bindings, and has no callbacks. */
    li_consume_options get(std::vector<li_consume_binding> &bindings) const
    {
        li_consume_options options = options_;
        for (const queue_binding &each : bindings_)
            bindings.push_back({ each.exchange.c_str(), each.routing_key.c_str(), or_null(each.exchange_type),
                                 or_null(each.arguments), each.exchange_flags });
        options.bindings = bindings.data();
        options.n_bindings = bindings.size();
        options.queue_arguments = or_null(queue_arguments_);
        options.group = group_.c_str();
        options.dead_letters = dead_letters_.c_str();
        options.function = function_.c_str();
        return options;
    }

    li_consume_options options_ = LI_CONSUME_OPTIONS_INIT;
    std::string group_;
    std::string dead_letters_;
    std::string function_;
    std::string queue_arguments_;
    std::vector<queue_binding> bindings_;
    internal::dead_letter_receiver on_dead_letter_;
};

} // namespace lambdainvoke

#endif
