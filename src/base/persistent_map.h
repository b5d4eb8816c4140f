// An ordered map whose copies share structure: copying increments a reference count, and a change copies only the path
// from the root.
//
// The metadata image consists of such maps, so an image of ten thousand topics costs only a few hundred bytes more than
// its predecessor. Shared nodes are immutable, so threads may read and change their own copies concurrently.
// An insertion changes unshared nodes in place, so a series of them copies each node at most once.
// Implemented as an AVL tree, whose height is below 1.45 log2(size).
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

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
    root_ = erase_node(root_, key);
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

  // Not inlined: inlined copies of these two functions accounted for a tenth of this library's code size.
  [[gnu::noinline]] static NodePtr make_node(const value_type& entry, NodePtr left, NodePtr right) {
    return std::make_shared<Node>(entry, std::move(left), std::move(right));
  }
  [[gnu::noinline]] static NodePtr rebalance(const value_type& entry, NodePtr left, NodePtr right) {
    const int balance_factor = height_of(left) - height_of(right);
    if (balance_factor > 1) {
      if (height_of(left->left) >= height_of(left->right))
        return make_node(left->entry, left->left, make_node(entry, left->right, std::move(right)));
      const NodePtr middle = left->right;
      return make_node(middle->entry, make_node(left->entry, left->left, middle->left),
                       make_node(entry, middle->right, std::move(right)));
    }
    if (balance_factor < -1) {
      if (height_of(right->right) >= height_of(right->left))
        return make_node(right->entry, make_node(entry, std::move(left), right->left), right->right);
      const NodePtr middle = right->left;
      return make_node(middle->entry, make_node(entry, std::move(left), middle->left),
                       make_node(right->entry, middle->right, right->right));
    }
    return make_node(entry, std::move(left), std::move(right));
  }
  // Gives the caller a node that nobody else can see. Its parent must be such a node already.
  static Node& unshare(NodePtr& node) {
    if (node.use_count() > 1) node = make_node(node->entry, node->left, node->right);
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

  static bool insert_node(NodePtr& node, value_type&& entry) {
    const bool is_left = node && Less{}(entry.first, node->entry.first);
    if (!node || (!is_left && !Less{}(node->entry.first, entry.first))) {
      const bool is_new = !node;
      node = std::make_shared<Node>(std::move(entry), is_new ? nullptr : node->left, is_new ? nullptr : node->right);
      return is_new;
    }
    const auto grown = is_left ? &Node::left : &Node::right;
    const auto other = is_left ? &Node::right : &Node::left;
    NodePtr& child = unshare(node).*grown;
    const bool is_new = insert_node(child, std::move(entry));
    update_height(*node);
    if (child->height - height_of((*node).*other) <= 1) return is_new;
    if (height_of((*child).*grown) < height_of((*child).*other)) rotate(child, other, grown);
    rotate(node, grown, other);
    return is_new;
  }

  template <class Lookup>
  static NodePtr erase_node(const NodePtr& node, const Lookup& key) {
    if (Less{}(key, node->entry.first)) return rebalance(node->entry, erase_node(node->left, key), node->right);
    if (Less{}(node->entry.first, key)) return rebalance(node->entry, node->left, erase_node(node->right, key));
    if (!node->left) return node->right;
    if (!node->right) return node->left;
    const Node* next = node->right.get();
    while (next->left) next = next->left.get();
    return rebalance(next->entry, node->left, erase_min(node->right));
  }
  static NodePtr erase_min(const NodePtr& node) {
    if (!node->left) return node->right;
    return rebalance(node->entry, erase_min(node->left), node->right);
  }

  NodePtr root_;
  size_t size_ = 0;
};

}  // namespace moldau
