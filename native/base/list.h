// An intrusive doubly linked list.
#ifndef ODRADEK_LIST_H
#define ODRADEK_LIST_H

// Node or head of a circular doubly linked list. An unlinked node and an empty list point to themselves.
struct link {
  struct link *next, *previous;
};

static inline void link_init(struct link *link) { link->next = link->previous = link; }
static inline bool link_empty(const struct link *link) { return link->next == link; }

static inline void link_append(struct link *list, struct link *link) {
  link->previous = list->previous;
  link->next = list;
  list->previous->next = link;
  list->previous = link;
}

static inline void link_prepend(struct link *list, struct link *link) { link_append(list->next, link); }

static inline void link_remove(struct link *link) {
  link->previous->next = link->next;
  link->next->previous = link->previous;
  link_init(link);
}

#endif
