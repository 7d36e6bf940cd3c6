/* Helpers for tests of configurations: sources in etcd and in files. */
#ifndef CONFIGURING_H
#define CONFIGURING_H

#include "record.h"

#include <sys/stat.h>

static inline gocore_etcd_config_source *open_source(gocore_etcd_client *client, const char *name)
{
    gocore_etcd_config_source *source;
    EXPECT(OK, gocore_etcd_config_source_open(client, name, NULL, &source, &err));
    return source;
}

static inline gocore_etcd_config_source *open_file(const char *directory, const char *name)
{
    gocore_etcd_config_source *source;
    EXPECT(OK, gocore_etcd_config_source_open_file(directory, name, &source, &err));
    return source;
}

static inline int64_t save(gocore_etcd_config_source *source, const char *json)
{
    int64_t revision;
    EXPECT(OK, gocore_etcd_config_source_save(source, json, NULL, 0, &revision, &err));
    return revision;
}

/* Checks that the source contains exactly this document, and returns its revision. */
static inline int64_t check_document(gocore_etcd_config_source *source, const char *json)
{
    int64_t revision;
    char *found;
    EXPECT(OK, gocore_etcd_config_source_load(source, 0, &found, &revision, &err));
    if (strcmp(found, json) != 0) {
        fprintf(stderr, "%s instead of %s\n", found, json);
        exit(1);
    }
    gocore_etcd_string_free(found);
    return revision;
}

static inline void set_draft(void *result, const char *json, gocore_etcd_config_draft *draft)
{
    CHECK(json != NULL);
    gocore_etcd_config_draft_set(draft, *(const char **)result);
}

/* An update whose function returns this document. */
static inline gocore_etcd_status update_to(gocore_etcd_config_manager *manager, const char *json,
                                           gocore_etcd_error **error)
{
    return gocore_etcd_config_manager_update(manager, set_draft, &json, 0, error);
}

/* Creates a temporary directory and returns its path. */
static inline const char *fresh_directory(char path[200])
{
    const char *temporary = getenv("TMPDIR");
    snprintf(path, 200, "%s/gocore-etcd-config-XXXXXX", temporary != NULL ? temporary : "/tmp");
    CHECK(mkdtemp(path) != NULL);
    return path;
}

/* Replaces the file `name`.yaml by renaming, as editors do. */
static inline void write_file(const char *directory, const char *name, const char *text)
{
    char path[300], new_path[310];
    FILE *file;
    snprintf(path, sizeof path, "%s/%s.yaml", directory, name);
    snprintf(new_path, sizeof new_path, "%s.new", path);
    file = fopen(new_path, "w");
    CHECK(file != NULL && fputs(text, file) >= 0 && fclose(file) == 0);
    CHECK(rename(new_path, path) == 0);
}

/* Removes the directory and its only file, `name`.yaml. */
static inline void remove_directory(const char *directory, const char *name)
{
    char path[300];
    snprintf(path, sizeof path, "%s/%s.yaml", directory, name);
    remove(path);
    CHECK(rmdir(directory) == 0);
}

#endif
