/* test.hpp - the test kit in C++, for GoogleTest, Catch2 or a plain main. The guide testing-cpp.md teaches it, and
 * test.h has the rules. A test that loads a template links with lambdainvoke-template. */
#ifndef LAMBDAINVOKE_TEST_HPP
#define LAMBDAINVOKE_TEST_HPP

#include <lambdainvoke/lambdainvoke.hpp>
#include <lambdainvoke/project.h>

#include <vector>

#if __cplusplus >= 201703L /* or else the error of lambdainvoke.hpp is the only one */

namespace lambdainvoke
{

/* How a test loads its template. */
class load_options
{
  public:
    /* It takes precedence over samconfig. */
    load_options &parameter(const std::string &name, const std::string &value)
    {
        parameters_.push_back(name + "=" + value);
        return *this;
    }

    /* Adds a stack, which forms one project with the first path. */
    load_options &stack(const std::string &path)
    {
        stacks_.push_back(path);
        return *this;
    }
    /* Serves all routes without authorizers, API keys and IAM authorization. */
    load_options &no_authorizers() noexcept
    {
        flags_ |= LI_TEST_NO_AUTHORIZERS;
        return *this;
    }
    /* A trigger, mapping or destination that lacks its permission then does not work, as on AWS. */
    load_options &enforce_permissions() noexcept
    {
        flags_ |= LI_TEST_ENFORCE_PERMISSIONS;
        return *this;
    }

  private:
    friend class test;

    template <class Loader, class Test> void load(Loader loader, Test into, const std::string &path) const
    {
        std::vector<const char *> pairs;
        pairs.reserve(parameters_.size());
        for (const std::string &pair : parameters_)
            pairs.push_back(pair.c_str());
        std::vector<const char *> paths;
        paths.reserve(stacks_.size());
        for (const std::string &each : stacks_)
            paths.push_back(each.c_str());
        const li_test_options plain = {
            sizeof plain, pairs.data(), pairs.size(), flags_, 0, paths.data(), paths.size()
        };
        internal::checked(loader, into, path.c_str(), &plain);
    }

    std::vector<std::string> parameters_;
    std::vector<std::string> stacks_;
    uint32_t flags_ = 0;
};

/* The options of test::http. */
class request_options
{
  public:
    request_options &header(std::string name, std::string value)
    {
        headers_.emplace_back(std::move(name), std::move(value));
        return *this;
    }
    /* A JSON object for a JWT or Cognito authorizer, in place of a token. */
    request_options &claims(const std::string &json)
    {
        caller_ = "{\"claims\":" + json + "}";
        return *this;
    }
    /* An identity for IAM authorization, such as {"userArn":"..."}, in place of claims. */
    request_options &iam(const std::string &json = "{}")
    {
        caller_ = "{\"iam\":" + json + "}";
        return *this;
    }
    /* The logical ID of an API, or of a function that has a URL. */
    request_options &api(std::string name)
    {
        api_ = std::move(name);
        return *this;
    }

  private:
    friend class test;
    std::vector<std::pair<std::string, std::string>> headers_;
    std::optional<std::string> caller_;
    std::optional<std::string> api_;
};

namespace internal
{

template <class Function, class... Arguments> void drive(Function function, li_engine *test, Arguments... arguments)
{
    li_error detail = LI_ERROR_INIT;
    const li_status status = function(test, arguments..., &detail);
    if (status != LI_OK)
        throw error(status, std::string(detail.text) + "\n" + li_test_report(test), detail.detail);
}

inline std::string invoke_in_test(li_engine *test, const std::string &name, std::string_view payload)
{
    const li_test_response *response = nullptr;
    internal::drive(li_test_invoke, test, name.c_str(), payload.data(), payload.size(), &response);
    std::string body(response->body, response->body_len);
    if (response->function_error != LI_FUNCTION_ERROR_NONE)
        throw function_error(body);
    return body;
}

struct test_access {
    static engine adopt(li_engine *plain, void (*free_test)(li_engine *))
    {
        std::unique_ptr<li_engine, decltype(free_test)> owned(plain, free_test);
        auto life = std::make_shared<lifetime>();
        life->advance_test = [](li_engine *test, uint64_t duration_ns) { drive(li_test_advance, test, duration_ns); };
        life->invoke_test = &invoke_in_test;
        life->free_test = free_test;
        life->plain = owned.release();
        return engine(std::move(life));
    }
    static lifetime::use use(const engine &test) noexcept
    {
        return lifetime::use(test.life_.get());
    }
};

} // namespace internal

/* An engine for one test. It has a virtual clock, and refuses wrong names. While a handler runs, getenv gives its
 * function's variables. The exceptions of the calls that run handlers include the report. */
class test : public engine
{
  public:
    test() : test(li_engine_options(LI_ENGINE_OPTIONS_INIT))
    {
    }
    /* With a region, a logger or a retry policy. */
    explicit test(const li_engine_options &options) : test(create(options), li_test_free)
    {
    }
    /* With the resources of a template, of cdk.out, or of the project in a folder. */
    explicit test(const std::string &path, const load_options &options = {}) : test(open(path, options), li_test_free)
    {
    }

    /* Adds the resources of a template. */
    void load(const std::string &path, const load_options &options = {})
    {
        options.load(li_test_load, get(), path);
    }

    /* Gives the test the defaults of open_jobs. Call it before you add a function. */
    test &use_job_defaults()
    {
        internal::checked(li_test_use, get(), LI_TEST_JOB_DEFAULTS);
        return *this;
    }

    /* Starts the clock at a fixed date instead of the present. Call it before you load or add anything. */
    test &start_at(std::chrono::system_clock::time_point date)
    {
        const auto since_epoch = std::chrono::duration_cast<std::chrono::milliseconds>(date.time_since_epoch());
        internal::checked(li_test_start_at, get(), static_cast<uint64_t>(since_epoch.count()));
        return *this;
    }

    /* Has no effect, because each test hides it. */
    test &hide_aws_identity() noexcept
    {
        return *this;
    }

    /* Sends a request to the API that has its route, and waits for the response. The target has no stage. */
    service_response http(std::string_view method, std::string_view target, std::string_view body = {},
                          const request_options &options = {})
    {
        std::vector<li_trigger_header> headers;
        headers.reserve(options.headers_.size());
        for (const auto &[name, value] : options.headers_)
            headers.push_back({ internal::slice_of(name), internal::slice_of(value) });
        li_http_occurrence plain = LI_HTTP_OCCURRENCE_INIT;
        plain.method = internal::slice_of(method);
        plain.target = internal::slice_of(target);
        plain.body = { body.data(), body.size() };
        plain.headers = headers.data();
        plain.n_headers = headers.size();
        plain.caller = internal::slice(options.caller_);
        plain.api_id = internal::slice(options.api_);
        const li_test_response *response = nullptr;
        const auto in_use = internal::test_access::use(*this);
        internal::drive(li_test_http_with, get(), &plain, &response);
        return internal::copy_response(*response);
    }

    /* Reports a source event as occur does, and waits for the service's response. Throws if no trigger matches. */
    service_response request(const std::string &kind, const std::string &json)
    {
        const li_test_response *response = nullptr;
        const auto in_use = internal::test_access::use(*this);
        internal::drive(li_test_occur, get(), kind.c_str(), json.c_str(), &response);
        return internal::copy_response(*response);
    }

    /* Advances the clock until nothing is pending. Throws if work has no handler, is stuck, or never ends. */
    void settle()
    {
        const auto in_use = internal::test_access::use(*this);
        internal::drive(li_test_settle, get());
    }

    /* Sets how many runs count as an endless loop (li_test_set_max_runs). */
    void max_runs(uint64_t most)
    {
        check(li_test_set_max_runs(get(), most));
    }

    /* Injects the faults of a JSON plan (li_test_inject). */
    void faults(const std::string &plan)
    {
        internal::checked(li_test_inject, get(), plan.c_str());
    }

    /* How often a function's handler has run. */
    int64_t runs(const std::string &name) const
    {
        li_error detail = LI_ERROR_INIT;
        const int64_t n = li_test_count_runs(get(), name.c_str(), &detail);
        check(n < 0 ? detail.status : LI_OK, &detail);
        return n;
    }

    /* The lines that a function has written with context::log. */
    std::string logs(const std::string &name) const
    {
        li_error detail = LI_ERROR_INIT;
        const char *text = li_test_get_logs(get(), name.c_str(), &detail);
        if (!text)
            throw error(detail.status, &detail);
        return text;
    }

    /* The warnings of its templates and of lost work, one on each line. failed() has the events that have failed for good. */
    std::string warnings() const
    {
        return li_test_get_warnings(get());
    }

    /* The timeline with events, logs and errors, for the message of an assertion. */
    std::string report() const
    {
        return li_test_report(get());
    }

    /* Runs body once for each fault that can happen on AWS, each time with a new test. body returns whether it has passed,
     * and an exception fails it. Throws an error with the fault and its timeline, or else returns a summary.
     * The handlers are destroyed after body has returned, so their destructors must not use its variables. */
    static std::string explore(std::function<bool(test &)> body,
                               const li_explore_options &options = LI_EXPLORE_OPTIONS_INIT)
    {
        const auto run_body = [](li_engine *plain, void *user) -> int32_t {
            bool has_passed = false;
            const auto failure = internal::caught([&] {
                test borrowed(plain, [](li_engine *) {});
                has_passed = (*static_cast<decltype(body) *>(user))(borrowed);
            });
            if (failure)
                internal::describe(failure, [&](const char *, const char *message) { li_test_note(plain, message); });
            return has_passed ? 1 : 0;
        };
        std::vector<char> text(100000);
        const li_status status = li_test_explore(run_body, &body, &options, text.data(), text.size());
        if (status != LI_OK)
            throw error(status, text.data());
        return text.data();
    }

  private:
    test(li_engine *plain, void (*free_test)(li_engine *)) : engine(internal::test_access::adopt(plain, free_test))
    {
    }
    static li_engine *create(const li_engine_options &options)
    {
        li_engine *plain = nullptr;
        internal::checked(li_test_new, &plain, &options);
        return plain;
    }
    static li_engine *open(const std::string &path, const load_options &options)
    {
        li_engine *plain = nullptr;
        options.load(li_test_open, &plain, path);
        return plain;
    }
};

} // namespace lambdainvoke

#endif
#endif
