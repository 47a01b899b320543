/* os_windows.c - the file and process functions of os.h for Windows. Paths are converted from UTF-8 to UTF-16, and may
 * be longer than MAX_PATH. An open file can be renamed and deleted, as on POSIX systems.
 *
 * This file comes last in the single-file build, because windows.h defines many common words as macros. */
#include "base/os.h"

#ifdef LII_OS_WINDOWS

#ifndef WIN32_LEAN_AND_MEAN
#define WIN32_LEAN_AND_MEAN
#endif
#include <windows.h>

#include <io.h>
#include <psapi.h>
#include <stdlib.h>
#include <wchar.h>

BOOLEAN NTAPI SystemFunction036(PVOID data, ULONG len); /* RtlGenRandom */

enum { WIDE_SIZE = 4200, SHARE_ALL = FILE_SHARE_READ | FILE_SHARE_WRITE | FILE_SHARE_DELETE, TRANSFER_MAX = 1 << 30 };

/* A lock of Windows keeps others from reading the locked bytes, so lii_os_lock locks one that no file has. */
#define LOCK_AT (UINT64_C(1) << 62)
#define TICKS_TO_1970 UINT64_C(116444736000000000)

static int last_failure(void)
{
    static const struct {
        DWORD windows;
        int posix;
    } errors[] = {
        { ERROR_FILE_NOT_FOUND, ENOENT },
        { ERROR_PATH_NOT_FOUND, ENOENT },
        { ERROR_INVALID_NAME, ENOENT },
        { ERROR_INVALID_DRIVE, ENOENT },
        { ERROR_BAD_NETPATH, ENOENT },
        { ERROR_BAD_PATHNAME, ENOENT },
        { ERROR_DIRECTORY, ENOTDIR },
        { ERROR_FILE_EXISTS, EEXIST },
        { ERROR_ALREADY_EXISTS, EEXIST },
        { ERROR_ACCESS_DENIED, EACCES },
        { ERROR_WRITE_PROTECT, EROFS },
        { ERROR_SHARING_VIOLATION, EBUSY },
        { ERROR_LOCK_VIOLATION, EAGAIN },
        { ERROR_DISK_FULL, ENOSPC },
        { ERROR_HANDLE_DISK_FULL, ENOSPC },
        { ERROR_NOT_ENOUGH_MEMORY, ENOMEM },
        { ERROR_OUTOFMEMORY, ENOMEM },
        { ERROR_TOO_MANY_OPEN_FILES, EMFILE },
        { ERROR_INVALID_HANDLE, EBADF },
        { ERROR_NOT_SUPPORTED, ENOTSUP },
        { ERROR_INVALID_FUNCTION, ENOTSUP },
        { ERROR_DIR_NOT_EMPTY, ENOTEMPTY },
        { ERROR_INSUFFICIENT_BUFFER, ENAMETOOLONG },
        { ERROR_FILENAME_EXCED_RANGE, ENAMETOOLONG },
        { ERROR_NO_UNICODE_TRANSLATION, EILSEQ },
    };
    DWORD error = GetLastError();
    size_t i;

    for (i = 0; i < sizeof errors / sizeof *errors; i++)
        if (errors[i].windows == error)
            return -errors[i].posix;
    return -EIO;
}

static int outcome_of(BOOL is_done)
{
    if (!is_done)
        return last_failure();
    return 0;
}

/* ---- paths and handles */

/* The absolute path in UTF-16, with the prefix \\?\ that lifts the limit of MAX_PATH. Returns FALSE with
 * GetLastError. */
static BOOL widen_path(const char *path, wchar_t out[WIDE_SIZE])
{
    wchar_t given[WIDE_SIZE], full[WIDE_SIZE - 16];
    DWORD len = 0;

    if (MultiByteToWideChar(CP_UTF8, MB_ERR_INVALID_CHARS, path, -1, given, WIDE_SIZE))
        len = GetFullPathNameW(given, WIDE_SIZE - 16, full, NULL);
    if (len >= WIDE_SIZE - 16)
        SetLastError(ERROR_FILENAME_EXCED_RANGE);
    if (len == 0 || len >= WIDE_SIZE - 16)
        return FALSE;
    if (wcsncmp(full, L"\\\\?\\", 4) == 0 || wcsncmp(full, L"\\\\.\\", 4) == 0) { /* a device */
        wcscpy(out, full);
    } else if (wcsncmp(full, L"\\\\", 2) == 0) { /* a network share */
        wcscpy(out, L"\\\\?\\UNC");
        wcscat(out, full + 1);
    } else {
        wcscpy(out, L"\\\\?\\");
        wcscat(out, full);
    }
    return TRUE;
}

static HANDLE open_handle(const char *path, DWORD access, DWORD creation, DWORD flags)
{
    wchar_t wide[WIDE_SIZE];

    if (!widen_path(path, wide))
        return INVALID_HANDLE_VALUE;
    return CreateFileW(wide, access, SHARE_ALL, NULL, creation, flags | FILE_FLAG_BACKUP_SEMANTICS, NULL);
}

static HANDLE handle_of(int file)
{
    if (file < 0)
        return INVALID_HANDLE_VALUE;
    return (HANDLE)_get_osfhandle(file);
}

static OVERLAPPED position_of(uint64_t at)
{
    OVERLAPPED position = { .Offset = (DWORD)at, .OffsetHigh = (DWORD)(at >> 32) };

    return position;
}

/* ---- open files */

static DWORD access_of(int flags)
{
    if (flags & O_RDWR)
        return GENERIC_READ | GENERIC_WRITE;
    return flags & O_WRONLY ? GENERIC_WRITE : GENERIC_READ;
}

static DWORD creation_of(int flags)
{
    if (!(flags & O_CREAT))
        return flags & O_TRUNC ? TRUNCATE_EXISTING : OPEN_EXISTING;
    if (flags & O_EXCL)
        return CREATE_NEW;
    return flags & O_TRUNC ? CREATE_ALWAYS : OPEN_ALWAYS;
}

int lii_os_open(const char *path, int flags, unsigned mode)
{
    HANDLE handle = open_handle(path, access_of(flags), creation_of(flags), FILE_ATTRIBUTE_NORMAL);
    int file;

    (void)mode; /* a new file inherits the access control list of its folder */
    if (handle == INVALID_HANDLE_VALUE)
        return last_failure();
    file = _open_osfhandle((intptr_t)handle, O_NOINHERIT);
    if (file >= 0)
        return file;
    CloseHandle(handle);
    return -EMFILE;
}

int lii_os_close(int file)
{
    if (file < 0)
        return -EBADF;
    if (_close(file) == 0)
        return 0;
    return -errno;
}

int64_t lii_os_pread(int file, void *data, size_t len, uint64_t at)
{
    OVERLAPPED position = position_of(at);
    DWORD n = 0;

    if (ReadFile(handle_of(file), data, len < TRANSFER_MAX ? (DWORD)len : TRANSFER_MAX, &n, &position))
        return n;
    if (GetLastError() != ERROR_HANDLE_EOF)
        return last_failure();
    return 0;
}

int64_t lii_os_pwrite(int file, const void *data, size_t len, uint64_t at)
{
    OVERLAPPED position = position_of(at);
    DWORD n = 0;

    if (!WriteFile(handle_of(file), data, len < TRANSFER_MAX ? (DWORD)len : TRANSFER_MAX, &n, &position))
        return last_failure();
    return (int64_t)n;
}

int lii_os_truncate(int file, uint64_t len)
{
    FILE_END_OF_FILE_INFO end = { .EndOfFile.QuadPart = (LONGLONG)len };

    return outcome_of(SetFileInformationByHandle(handle_of(file), FileEndOfFileInfo, &end, sizeof end));
}

static int describe_handle(HANDLE handle, lii_os_info *info)
{
    DWORD type = GetFileType(handle);
    BY_HANDLE_FILE_INFORMATION found;

    *info = (lii_os_info){ .type = type == FILE_TYPE_PIPE ? LII_OS_PIPE : LII_OS_SPECIAL, .mode = 0666 };
    if (type == FILE_TYPE_PIPE || type == FILE_TYPE_CHAR)
        return 0;
    if (!GetFileInformationByHandle(handle, &found))
        return last_failure();
    info->type = found.dwFileAttributes & FILE_ATTRIBUTE_DIRECTORY ? LII_OS_FOLDER : LII_OS_FILE;
    info->is_unlinked = found.nNumberOfLinks == 0;
    info->device = found.dwVolumeSerialNumber;
    info->inode = (uint64_t)found.nFileIndexHigh << 32 | found.nFileIndexLow;
    info->size = (uint64_t)found.nFileSizeHigh << 32 | found.nFileSizeLow;
    info->modified_ns =
        (((uint64_t)found.ftLastWriteTime.dwHighDateTime << 32 | found.ftLastWriteTime.dwLowDateTime) - TICKS_TO_1970) *
        100;
    return 0;
}

int lii_os_fstat(int file, lii_os_info *info)
{
    return describe_handle(handle_of(file), info);
}

/* ---- names */

int lii_os_stat(const char *path, lii_os_info *info)
{
    HANDLE handle = open_handle(path, FILE_READ_ATTRIBUTES, OPEN_EXISTING, 0);
    int got;

    if (handle == INVALID_HANDLE_VALUE)
        return last_failure();
    got = describe_handle(handle, info);
    CloseHandle(handle);
    return got;
}

int lii_os_name_exists(const char *path)
{
    wchar_t wide[WIDE_SIZE];

    return widen_path(path, wide) && GetFileAttributesW(wide) != INVALID_FILE_ATTRIBUTES;
}

int lii_os_chmod(const char *path, unsigned mode)
{
    (void)path;
    (void)mode;
    return 0;
}

int lii_os_rename(const char *from, const char *to)
{
    wchar_t wide_from[WIDE_SIZE], wide_to[WIDE_SIZE];

    return outcome_of(widen_path(from, wide_from) && widen_path(to, wide_to) &&
                      MoveFileExW(wide_from, wide_to, MOVEFILE_REPLACE_EXISTING | MOVEFILE_WRITE_THROUGH));
}

int lii_os_link(const char *from, const char *to)
{
    wchar_t wide_from[WIDE_SIZE], wide_to[WIDE_SIZE];

    return outcome_of(widen_path(from, wide_from) && widen_path(to, wide_to) &&
                      CreateHardLinkW(wide_to, wide_from, NULL));
}

int lii_os_unlink(const char *path)
{
    wchar_t wide[WIDE_SIZE];

    return outcome_of(widen_path(path, wide) && DeleteFileW(wide));
}

int lii_os_mkdir(const char *path, unsigned mode)
{
    wchar_t wide[WIDE_SIZE];

    (void)mode;
    return outcome_of(widen_path(path, wide) && CreateDirectoryW(wide, NULL));
}

/* SQLite does not follow symbolic links on Windows, and this function exists to do what SQLite does. */
int lii_os_readlink(const char *path, char *out, size_t size)
{
    (void)path;
    (void)out;
    (void)size;
    return -ENOTSUP;
}

int lii_os_list(const char *folder, void (*each)(void *user, const char *name), void *user)
{
    wchar_t pattern[WIDE_SIZE];
    char name[4 * MAX_PATH];
    WIN32_FIND_DATAW entry;
    HANDLE search;

    if (!widen_path(folder, pattern))
        return last_failure();
    wcscat(pattern, pattern[wcslen(pattern) - 1] == L'\\' ? L"*" : L"\\*");
    search = FindFirstFileW(pattern, &entry);
    if (search == INVALID_HANDLE_VALUE)
        return last_failure();
    do
        if (WideCharToMultiByte(CP_UTF8, 0, entry.cFileName, -1, name, sizeof name, NULL, NULL))
            each(user, name);
    while (FindNextFileW(search, &entry));
    FindClose(search);
    return 0;
}

int lii_os_resolve(const char *path, char *out, size_t size)
{
    HANDLE handle = open_handle(path, FILE_READ_ATTRIBUTES, OPEN_EXISTING, 0);
    wchar_t wide[WIDE_SIZE];
    wchar_t *from = wide;
    DWORD len;

    if (handle == INVALID_HANDLE_VALUE)
        return last_failure();
    len = GetFinalPathNameByHandleW(handle, wide, WIDE_SIZE, 0);
    CloseHandle(handle);
    /* some RAM disks and network drives have no final path */
    if ((len == 0 || len >= WIDE_SIZE) && !widen_path(path, wide))
        return last_failure();
    if (wcsncmp(wide, L"\\\\?\\UNC\\", 8) == 0)
        *(from += 6) = L'\\';
    else if (wcsncmp(wide, L"\\\\?\\", 4) == 0)
        from += 4;
    if (!WideCharToMultiByte(CP_UTF8, 0, from, -1, out, (int)size, NULL, NULL))
        return last_failure();
    while ((out = strchr(out, '\\')) != NULL)
        *out = '/';
    return 0;
}

int lii_os_is_absolute(const char *path)
{
    return path[0] == '/' || path[0] == '\\' || (path[0] && path[1] == ':');
}

const char *lii_os_last_separator(const char *path)
{
    const char *slash = strrchr(path, '/');
    const char *backslash = strrchr(slash ? slash : path, '\\');

    return backslash ? backslash : slash;
}

/* ---- the disk */

int lii_os_sync(int file)
{
    return outcome_of(FlushFileBuffers(handle_of(file)));
}

/* Windows has no such call: NTFS journals its folders, and lii_os_rename writes through. */
int lii_os_sync_folder(const char *path)
{
    (void)path;
    return 0;
}

void lii_os_start_sync(int file)
{
    (void)file;
}

int lii_os_reserve(int file, uint64_t at, uint64_t len)
{
    (void)file;
    (void)at;
    (void)len;
    return -ENOTSUP;
}

int lii_os_disk_space(int file, uint64_t *total, uint64_t *available)
{
    wchar_t path[WIDE_SIZE], *last;
    DWORD len = GetFinalPathNameByHandleW(handle_of(file), path, WIDE_SIZE, 0);
    ULARGE_INTEGER all, left;

    if (len == 0 || len >= WIDE_SIZE || (last = wcsrchr(path, L'\\')) == NULL)
        return -ENOTSUP;
    last[1] = L'\0';
    if (!GetDiskFreeSpaceExW(path, &left, &all, NULL))
        return last_failure();
    *total = all.QuadPart;
    *available = left.QuadPart;
    return 0;
}

/* ---- locks and mappings */

static BOOL lock_byte(HANDLE handle, uint64_t at)
{
    OVERLAPPED position = position_of(at);

    return LockFileEx(handle, LOCKFILE_EXCLUSIVE_LOCK | LOCKFILE_FAIL_IMMEDIATELY, 0, 1, 0, &position);
}

int lii_os_lock(int file)
{
    return outcome_of(lock_byte(handle_of(file), LOCK_AT));
}

int lii_os_is_locked(const char *path)
{
    return lii_os_is_byte_locked(path, LOCK_AT);
}

/* Windows has no query, so this holds the lock for a moment. */
int lii_os_is_byte_locked(const char *path, uint64_t at)
{
    HANDLE handle = open_handle(path, GENERIC_READ, OPEN_EXISTING, 0);
    OVERLAPPED position = position_of(at);
    int got;

    if (handle == INVALID_HANDLE_VALUE)
        return 0;
    got = outcome_of(lock_byte(handle, at));
    if (got == 0)
        UnlockFileEx(handle, 0, 1, 0, &position);
    CloseHandle(handle);
    return got == -EAGAIN;
}

void *lii_os_map(int file, size_t len)
{
    HANDLE mapping = CreateFileMappingW(handle_of(file), NULL, PAGE_READWRITE, 0, 0, NULL);
    void *at;

    if (!mapping)
        return NULL;
    at = MapViewOfFile(mapping, FILE_MAP_WRITE, 0, 0, len);
    CloseHandle(mapping);
    return at;
}

void lii_os_unmap(void *at, size_t len)
{
    (void)len;
    UnmapViewOfFile(at);
}

/* ---- the process */

int lii_os_random(void *out, size_t len)
{
    return SystemFunction036(out, (ULONG)len) ? 0 : -EIO;
}

uint64_t lii_os_process_id(void)
{
    return GetCurrentProcessId();
}

uint64_t lii_os_peak_bytes(void)
{
    PROCESS_MEMORY_COUNTERS memory;

    return GetProcessMemoryInfo(GetCurrentProcess(), &memory, sizeof memory) ? memory.PeakWorkingSetSize : 0;
}

/* An empty value removes the variable. */
int lii_os_set_variable(const char *name, const char *value)
{
    if (!value)
        value = "";
    if (_putenv_s(name, value) != 0)
        return -1;
    if (strcmp(name, "TZ") == 0)
        _tzset();
    return 0;
}

/* getenv would read the C library's copy, which is not UTF-8, and misses what a host with another C library has set. */
char *lii_os_variable(const char *name)
{
    enum { VALUE_SIZE = 32768 };
    wchar_t wide_name[WIDE_SIZE];
    wchar_t *value = calloc(VALUE_SIZE, sizeof *value);
    char *copy = NULL;
    int size;

    if (value && MultiByteToWideChar(CP_UTF8, 0, name, -1, wide_name, WIDE_SIZE) &&
        GetEnvironmentVariableW(wide_name, NULL, 0) > 0) {
        GetEnvironmentVariableW(wide_name, value, VALUE_SIZE);
        size = WideCharToMultiByte(CP_UTF8, 0, value, -1, NULL, 0, NULL, NULL);
        if (size > 0 && (copy = malloc((size_t)size)) != NULL)
            WideCharToMultiByte(CP_UTF8, 0, value, -1, copy, size, NULL, NULL);
    }
    free(value);
    return copy;
}

#endif
