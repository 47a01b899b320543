/* search_findings.c - the findings of an explorer's search, and those that its test accepts (search.h).
 *
 * A finding names each fault of a failing scenario by its kind, its function and its call, as in "crash: Notify: ses
 * SendEmail". It has no position, so it stays the same when the code or the test changes. A test can narrow it:
 * " (app.py:12)" after a fault names the line of its call, and " => text" at the end is a part of the failure's message. */
#include "base/error.h"
#include "base/slice.h"
#include "engine/base/search.h"

static int has_form_of_finding(const char *text)
{
    const char *function = strstr(text, ": ");

    if (!function || !strstr(function + 2, ": "))
        return 0;
    return lii_faults_of_name(lii_piece(text, (size_t)(function - text)), 0) != 0;
}

static li_status accept_finding(li_explorer *x, li_slice line, li_error *err)
{
    lii_search_finding finding = { .has_occurred = 0 };

    if (line.len < sizeof finding.text)
        memcpy(finding.text, line.ptr, line.len);
    if (!has_form_of_finding(finding.text))
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "accept",
                         "\"%.*s\" is not a finding, such as \"crash: Notify: ses SendEmail\"; copy it from the report "
                         "of a failure",
                         (int)(line.len < 80 ? line.len : 80), line.ptr);
    if (lii_findings_count(&x->accepted) == LII_FINDINGS_MAX)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "accept", "a test can accept at most %d findings",
                         LII_FINDINGS_MAX);
    return lii_buf_add(&x->accepted, &finding, sizeof finding);
}

li_status lii_findings_accept(li_explorer *x, const char *lines, li_error *err)
{
    li_status status = LI_OK;

    for (lines += strspn(lines, "\r\n"); *lines && status == LI_OK; lines += strspn(lines, "\r\n")) {
        size_t len = strcspn(lines, "\r\n");

        status = accept_finding(x, lii_piece(lines, len), err);
        lines += len;
    }
    return status;
}

static int skip_finding_text(const char **rest, const char *text)
{
    if (strncmp(*rest, text, strlen(text)) != 0)
        return 0;
    *rest += strlen(text);
    return 1;
}

/* A finding may leave out the first folders of a line's path, which depend on where the tests are started. */
static void skip_call_line(const char **rest, const char *line)
{
    while (*line) {
        const char *after = *rest;

        if (skip_finding_text(&after, " (") && skip_finding_text(&after, line) && skip_finding_text(&after, ")")) {
            *rest = after;
            return;
        }
        line += strcspn(line, "/\\");
        line += strspn(line, "/\\");
    }
}

/* chosen has a bit for each fault of the trial that the finding must name. */
static int finding_covers(const char *text, const lii_trial *t, uint32_t chosen)
{
    const char *separator = "";
    uint32_t i;

    for (i = 0; i < t->n_injected; i++) {
        if (!(chosen & (1u << i)))
            continue;
        if (!skip_finding_text(&text, separator) || !skip_finding_text(&text, t->texts.parts[i]))
            return 0;
        skip_call_line(&text, t->texts.lines[i]);
        separator = " + ";
    }
    if (skip_finding_text(&text, " => "))
        return text[0] && strstr(t->message, text);
    return text[0] == '\0';
}

lii_search_finding *lii_findings_match(const lii_buf *list, const lii_trial *t)
{
    uint32_t chosen;
    size_t i;

    for (chosen = 1; chosen < 1u << t->n_injected; chosen++)
        for (i = 0; i < lii_findings_count(list); i++)
            if (finding_covers(lii_findings_at(list, i)->text, t, chosen))
                return lii_findings_at(list, i);
    return NULL;
}

/* Whether an accepted finding has a fault, and the mark of a narrowing after it. */
static int is_accepted_with(const li_explorer *x, const char *part, const char *mark)
{
    size_t i;

    for (i = 0; i < lii_findings_count(&x->accepted); i++) {
        const char *found = strstr(lii_findings_at(&x->accepted, i)->text, part);

        if (found && strstr(found + strlen(part), mark))
            return 1;
    }
    return 0;
}

/* If the test has narrowed the same finding, this one is as narrow, so that pasting it does not undo that. */
void lii_finding_of_trial(const li_explorer *x, lii_search_finding *finding)
{
    const lii_trial *t = &x->trial;
    size_t message_len = strcspn(t->message, "\r\n");
    char text[LII_FINDING_SIZE] = "";
    uint32_t i;

    for (i = 0; i < t->n_injected; i++) {
        strcat(text, i > 0 ? " + " : "");
        strcat(text, t->texts.parts[i]);
        if (!t->texts.lines[i][0] || !is_accepted_with(x, t->texts.parts[i], " ("))
            continue;
        strcat(text, " (");
        strcat(text, t->texts.lines[i]);
        strcat(text, ")");
    }
    if (message_len > 0 && is_accepted_with(x, t->texts.parts[0], " => ")) {
        strcat(text, " => ");
        memcpy(text + strlen(text), t->message, message_len);
    }
    memcpy(finding->text, text, sizeof text);
    finding->scenario = t->scenario;
    finding->texts = t->texts;
}

/* The report says if a finding that is not narrowed has covered the calls of several lines. */
void lii_finding_note_occurrence(lii_search_finding *accepted, const lii_trial *t)
{
    const char *line = t->texts.lines[0];

    accepted->has_occurred = 1;
    if (strcmp(accepted->text, t->texts.parts[0]) != 0)
        return;
    if (!accepted->lines[0][0])
        strcpy(accepted->lines[0], line);
    else if (!accepted->lines[1][0] && strcmp(accepted->lines[0], line) != 0)
        strcpy(accepted->lines[1], line);
}
