/* code.h - the private exports of liblambdainvoke-api that pack and unpack the zip files of functions and layers. */
#ifndef LII_BASE_PRIVATE_CODE_H
#define LII_BASE_PRIVATE_CODE_H

#include <lambdainvoke/source.h>
#include <lambdainvoke/status.h>

struct cJSON;
struct li_api;
struct li_engine;
struct li_function_info;

/* The package of a template's function or layer may only name a folder. For a download of that package, pack gives the
 * folder's files to write, as a zip file. It returns LI_E_NOT_FOUND for any other package, and is called from any thread
 * with the user of li_api_options. Set it before the first request. */
typedef li_status (*li_private_packer)(void *user, const char *sha256,
                                       li_status (*write)(void *to, const char *bytes, size_t len), void *to,
                                       li_error *err);
LI_API void li_private_api_set_packer(struct li_api *api, li_private_packer pack);

/* Is called before the response to a request that has published a version, also if that version existed already. It may
 * block, and is called from any thread with the user of li_api_options. Set it before the first request. */
typedef void (*li_private_version_listener)(void *user, struct li_engine *engine,
                                            const struct li_function_info *version, int32_t is_of_template);
LI_API void li_private_api_listen_to_versions(struct li_api *api, li_private_version_listener listener);

/* The attribute of a function that has the code and the settings with which a template has deployed it. */
#define LI_PRIVATE_SEAL "TemplateSeal"
/* Seal the functions that templates deploy from now on. Unless allows_code is set, clients cannot change the sealed
 * settings. Call it before the first request. */
LI_API void li_private_api_seal_templates(struct li_api *api, int32_t allows_code);
LI_API int32_t li_private_seal_is_intact(const struct cJSON *attributes); /* 0 also if there is no seal */
/* The name of a setting that chooses what runs and differs between a and b, or NULL. Each is a function's attributes or
 * the input of CreateFunction. The code is not compared. */
LI_API const char *li_private_seal_find_change(const struct cJSON *a, const struct cJSON *b);
/* Whether a template has published this layer version. Earlier releases did not record that. */
LI_API int32_t li_private_api_is_template_layer(struct li_api *api, const char *arn);

typedef struct li_private_file_filter {
    int (*wants)(const void *user, const char *path); /* path is that in the zip file */
    const void *user;
} li_private_file_filter;

/* As li_code_unpack, but only the wanted files are decompressed. With filter NULL, all are. */
LI_API li_status li_private_code_unpack_some(const char *zip, size_t len, const li_private_file_filter *filter,
                                             const char *path, li_error *err);

/* Apply the rules of li_code_unpack for a package, which has no minizip and so reads the zip file itself.
 *   entries     a JSON list with Name, System, Attributes and Size as in the central directory. An entry whose
 *               attributes have the type of a symbolic link also has Target
 *   is_windows  a backslash separates names, a colon is refused, and a link becomes a file that contains its target
 *   plan        receives a JSON object with three lists to create in this order: the paths of the Folders, the Index,
 *               Path and Mode of the Files, and the Path and Target of the Links
 * Of several files or links with one path, only the last is in the plan. The caller must not decompress more than an
 * entry's Size.
 * Errors: LI_E_CORRUPT or LI_E_INVALID the zip file is refused; LI_E_JSON; LI_E_NOMEM; those of the writer. */
LI_API li_status li_private_zip_plan(const char *entries, int is_windows, const li_writer *plan, li_error *err);

#endif
