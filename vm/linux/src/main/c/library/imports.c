/* Rewrites the global offset tables of the JDK's libraries (System V ABI, "Dynamic Linking"). */
#include "library.h"
#include <link.h>
#include <sys/mman.h>

#define PAGE 4096ul

static const char *const LIBRARIES[] = {"/libjvm.so", "/libjava.so", "/libnio.so"};
#define LIBRARY_COUNT (int)(sizeof LIBRARIES / sizeof *LIBRARIES)

struct library {
    Elf64_Addr base, protected_start, protected_end;
    Elf64_Xword tags[DT_NUM], relative;
};

/* glibc relocates these addresses, and musl does not. */
static void *table(const struct library *library, int tag)
{
    Elf64_Addr address = library->tags[tag];
    return (void *)(address < library->base ? library->base + address : address);
}

/* Returns how many it has redirected. */
static int redirect(const struct library *library, int tag, int size_tag, size_t first)
{
    const Elf64_Rela *relocations = table(library, tag);
    const Elf64_Sym *symbols = table(library, DT_SYMTAB);
    const char *names = table(library, DT_STRTAB);
    int count = 0;
    for (size_t i = first; i < library->tags[size_tag] / sizeof *relocations; i++) {
        Elf64_Xword info = relocations[i].r_info;
        if (ELF64_R_TYPE(info) != R_X86_64_JUMP_SLOT && ELF64_R_TYPE(info) != R_X86_64_GLOB_DAT) continue;
        void *function = substitute(names + symbols[ELF64_R_SYM(info)].st_name);
        if (function) {
            *(void **)(library->base + relocations[i].r_offset) = function;
            count++;
        }
    }
    return count;
}

static int visit(struct dl_phdr_info *info, size_t bytes, void *done)
{
    const char *name = strrchr(info->dlpi_name, '/');
    int wanted = 0;
    for (int i = 0; name && i < LIBRARY_COUNT; i++) wanted |= !strcmp(name, LIBRARIES[i]);
    if (!wanted) return 0;

    struct library library = {info->dlpi_addr};
    for (const Elf64_Phdr *part = info->dlpi_phdr; part < info->dlpi_phdr + info->dlpi_phnum; part++) {
        Elf64_Addr start = library.base + part->p_vaddr;
        if (part->p_type == PT_GNU_RELRO) {
            library.protected_start = start & -PAGE;
            library.protected_end = (start + part->p_memsz) & -PAGE;
        }
        if (part->p_type != PT_DYNAMIC) continue;
        for (const Elf64_Dyn *entry = (void *)start; entry->d_tag; entry++) {
            if (entry->d_tag < DT_NUM) library.tags[entry->d_tag] = entry->d_un.d_val;
            if (entry->d_tag == DT_RELACOUNT) library.relative = entry->d_un.d_val;
        }
    }
    size_t length = library.protected_end - library.protected_start;
    if (SYS(mprotect, library.protected_start, length, PROT_READ | PROT_WRITE)) return 0;
    int count = redirect(&library, DT_JMPREL, DT_PLTRELSZ, 0) + redirect(&library, DT_RELA, DT_RELASZ, library.relative);
    SYS(mprotect, library.protected_start, length, PROT_READ);
    *(int *)done += count > 0;
    return 0;
}

long redirect_imports(void)
{
    int done = 0;
    dl_iterate_phdr(visit, &done);
    return done >= LIBRARY_COUNT ? 0 : -ELIBBAD;
}
