/* ssm.c - asks SSM for the value of a template parameter of the type AWS::SSM::Parameter::Value. The server and the
 * bridge call it from their li_private_project_input.find_parameter. */
#include "base/error.h"
#include "template/project/project.h"

static li_status copy_value(const lii_buf *response, char **value, li_error *err)
{
    cJSON *output;
    li_status status = lii_doc_parse(response->data, response->len, &output);
    const char *text = cJSON_GetStringValue(lii_member(lii_member(output, "Parameter"), "Value"));

    if (text)
        *value = strdup(text);
    else if (status != LI_E_NOMEM)
        status = lii_error(err, LI_E_JSON, LI_DETAIL_NONE, NULL, "the response has no value");
    if (text && !*value)
        status = LI_E_NOMEM;
    cJSON_Delete(output);
    return status;
}

li_status li_private_ssm_read(li_private_service service, void *user, const char *name, char **value, li_error *err)
{
    lii_buf response;
    const li_writer writer = { lii_write_to_buf, &response };
    char input[2100];
    li_status status;

    *value = NULL;
    snprintf(input, sizeof input, "{\"Name\":\"%s\"}", name); /* a name has no character that needs an escape */
    lii_buf_init(&response, &lii_malloc_allocator);
    status = service(user, "ssm", "GetParameter", input, &writer, err);
    if (status == LI_OK)
        status = copy_value(&response, value, err);
    else if (strstr(err->text, "ParameterNotFound"))
        status = LI_E_NOT_FOUND;
    lii_buf_fini(&response);
    return status;
}
