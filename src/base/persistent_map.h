// An ordered map whose copies share structure: copying increments a reference count, and a change copies only the path
// from the root.
//
// The metadata image consists of such maps, so an image of ten thousand topics costs only a few hundred bytes more than
// its predecessor. Shared nodes are immutable, so threads may read and change their own copies concurrently.
// Unshared nodes are changed in place, so a series of changes copies each node at most once.
// Implemented as an AVL tree, whose height is below 1.45 log2(size).
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

#include "base/work_meter.h"

namespace moldau {

template <class Key, class Value, class Less = std::less<>>
class PersistentMap {
  struct Node;
  using NodePtr = std::shared_ptr<Node>;
  struct Node {
    std::pair<const Key, Value> entry;
    NodePtr left;
    NodePtr right;
    int height;
    Node(std::pair<const Key, Value> e, NodePtr l, NodePtr r)
        : entry(std::move(e)),
          left(std::move(l)),
          right(std::move(r)),
          height(1 + std::max(height_of(left), height_of(right))) {}
  };

 public:
  using key_type = Key;
  using mapped_type = Value;
  using value_type = std::pair<const Key, Value>;

  // Iterates in key order. Valid while the unchanged map, or a copy of it, exists.
  class const_iterator {
   public:
    using value_type = PersistentMap::value_type;
    using difference_type = std::ptrdiff_t;
    using reference = const value_type&;
    using pointer = const value_type*;
    using iterator_category = std::forward_iterator_tag;

    const_iterator() = default;
    reference operator*() const { return path_.back()->entry; }
    pointer operator->() const { return &path_.back()->entry; }
    const_iterator& operator++() {
      ++work_steps;
      const Node* node = path_.back();
      path_.pop_back();
      descend_left(node->right.get());
      return *this;
    }
    const_iterator operator++(int) {
      const_iterator before = *this;
      ++*this;
      return before;
    }
    friend bool operator==(const const_iterator& a, const const_iterator& b) { return a.top() == b.top(); }

   private:
    friend class PersistentMap;
    [[nodiscard]] const Node* top() const { return path_.empty() ? nullptr : path_.back(); }
    void descend_left(const Node* node) {
      for (; node != nullptr; node = node->left.get()) path_.push_back(node);
    }
    std::vector<const Node*> path_;  // nodes still to visit; the next one is last
  };
  using iterator = const_iterator;

  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }

  // Returns null if the key does not exist. The value lives as long as any map that contains it.
  template <class Lookup>
  [[nodiscard]] const Value* find(const Lookup& key) const {
    const value_type* entry = find_entry(key);
    return entry == nullptr ? nullptr : &entry->second;
  }
  template <class Lookup>
  [[nodiscard]] const value_type* find_entry(const Lookup& key) const {
    ++work_steps;
    const Node* node = root_.get();
    while (node != nullptr) {
      if (Less{}(key, node->entry.first)) {
        node = node->left.get();
      } else if (Less{}(node->entry.first, key)) {
        node = node->right.get();
      } else {
        return &node->entry;
      }
    }
    return nullptr;
  }
  template <class Lookup>
  [[nodiscard]] bool contains(const Lookup& key) const {
    return find(key) != nullptr;
  }

  // Returns true if the key is new, false if its value was replaced.
  bool insert_or_assign(Key key, Value value) {
    const bool is_new = insert_node(root_, {std::move(key), std::move(value)});
    if (is_new) ++size_;
    return is_new;
  }
  template <class Lookup>
  bool erase(const Lookup& key) {
    if (!contains(key)) return false;
    erase_node(root_, key);
    --size_;
    return true;
  }
  void clear() {
    root_.reset();
    size_ = 0;
  }

  [[nodiscard]] const_iterator begin() const {
    const_iterator it;
    it.descend_left(root_.get());
    return it;
  }
  [[nodiscard]] const_iterator end() const { return {}; }
  // The first entry whose key is not less than `key`.
  template <class Lookup>
  [[nodiscard]] const_iterator lower_bound(const Lookup& key) const {
    const_iterator it;
    for (const Node* node = root_.get(); node != nullptr;) {
      if (Less{}(node->entry.first, key)) {
        node = node->right.get();
      } else {
        it.path_.push_back(node);
        node = node->left.get();
      }
    }
    return it;
  }

  // Whether both maps share the same tree, which implies equality. Maps that do not share a tree may still be equal.
  [[nodiscard]] bool shares_root_with(const PersistentMap& other) const { return root_ == other.root_; }
  [[nodiscard]] int height() const { return height_of(root_); }

  friend bool operator==(const PersistentMap& a, const PersistentMap& b) {
    return a.root_ == b.root_ || (a.size_ == b.size_ && std::equal(a.begin(), a.end(), b.begin()));
  }

 private:
  static int height_of(const NodePtr& node) { return node ? node->height : 0; }

  // Gives the caller a node that nobody else can see. Its parent must be such a node already.
  static Node& unshare(NodePtr& node) {
    if (node.use_count() > 1) node = std::make_shared<Node>(*node);
    (void)NodePtr(node);  // unlike use_count(), this synchronizes with a thread that has just released the node
    return *node;
  }

  static void update_height(Node& node) { node.height = 1 + std::max(height_of(node.left), height_of(node.right)); }

  // Replaces `node` with its child on the side `up`.
  static void rotate(NodePtr& node, NodePtr Node::* up, NodePtr Node::* down) {
    NodePtr child = std::move(unshare(node).*up);
    (*node).*up = std::move(unshare(child).*down);
    update_height(*node);
    (*child).*down = std::move(node);
    update_height(*child);
    node = std::move(child);
  }

  // Call on an unshared node, after the height of one of its children has changed by one at most.
  static void rebalance(NodePtr& node) {
    update_height(*node);
    const int balance_factor = height_of(node->left) - height_of(node->right);
    if (balance_factor >= -1 && balance_factor <= 1) return;
    const auto tall = balance_factor > 0 ? &Node::left : &Node::right;
    const auto other = balance_factor > 0 ? &Node::right : &Node::left;
    NodePtr& child = (*node).*tall;
    if (height_of((*child).*tall) < height_of((*child).*other)) rotate(child, other, tall);
    rotate(node, tall, other);
  }

  static bool insert_node(NodePtr& node, value_type&& entry) {
    const bool is_left = node && Less{}(entry.first, node->entry.first);
    if (!node || (!is_left && !Less{}(node->entry.first, entry.first))) {
      const bool is_new = !node;
      node = std::make_shared<Node>(std::move(entry), is_new ? nullptr : node->left, is_new ? nullptr : node->right);
      return is_new;
    }
    const bool is_new = insert_node(is_left ? unshare(node).left : unshare(node).right, std::move(entry));
    if (is_new) rebalance(node);
    return is_new;
  }

  template <class Lookup>
  static void erase_node(NodePtr& node, const Lookup& key) {
    Node& own = unshare(node);
    if (Less{}(key, own.entry.first)) {
      erase_node(own.left, key);
    } else if (Less{}(own.entry.first, key)) {
      erase_node(own.right, key);
    } else if (own.right) {
      NodePtr next = take_first(own.right);
      next->left = std::move(own.left);
      next->right = std::move(own.right);
      node = std::move(next);
    } else {
      node = std::exchange(own.left, nullptr);
      return;
    }
    rebalance(node);
  }
  static NodePtr take_first(NodePtr& node) {
    if (!unshare(node).left) return std::exchange(node, std::exchange(node->right, nullptr));
    NodePtr first = take_first(node->left);
    rebalance(node);
    return first;
  }

  NodePtr root_;
  size_t size_ = 0;
};

}  // namespace moldau
