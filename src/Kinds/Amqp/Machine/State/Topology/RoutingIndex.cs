namespace Quorate.Amqp.Machine;

/// <summary>
/// The bindings of a direct or topic exchange, as a tree of words. A match follows all paths at once, so its cost is at
/// most the number of words times the number of nodes.
/// </summary>
internal sealed class RoutingIndex(bool isTopic)
{
    private readonly Node _root = new(null, "");
    private List<Node> _current = [];
    private List<Node> _next = [];
    private long _step;

    public void Add(Binding binding)
    {
        Node node = _root;
        foreach (string word in Words(binding.Definition.RoutingKey))
        {
            node = node.Child(word) ?? ((node.Children ??= new(StringComparer.Ordinal))[word] = new(node, word));
        }

        (node.Bindings ??= []).Add(binding);
    }

    public void Remove(Binding binding)
    {
        Node node = _root;
        foreach (string word in Words(binding.Definition.RoutingKey)) { node = node.Children![word]; }
        node.Bindings!.Remove(binding);
        for (; node is { Parent: { } parent, IsEmpty: true }; node = parent) { parent.Children!.Remove(node.Word); }
    }

    /// <summary>Adds the bindings that match a routing key, in no particular order.</summary>
    public void Match(string key, List<Binding> matches)
    {
        if (!isTopic)
        {
            if (_root.Child(key)?.Bindings is { } equal) { matches.AddRange(equal); }
            return;
        }

        BeginStep();
        Enter(_root);
        foreach (string word in Words(key))
        {
            BeginStep();
            foreach (Node node in _current)
            {
                if (node.Word == "#") { Enter(node); }
                Enter(node.Child(word));
                Enter(node.Child("*"));
            }
        }

        foreach (Node node in _next)
        {
            if (node.Bindings is { } bindings) { matches.AddRange(bindings); }
        }
    }

    private string[] Words(string key) => !isTopic ? [key] : key.Length == 0 ? [] : key.Split('.');

    private void BeginStep()
    {
        (_current, _next) = (_next, _current);
        _next.Clear();
        _step++;
    }

    // A "#" also matches no word, so reaching a node reaches the chain of them below it.
    private void Enter(Node? node)
    {
        for (; node is not null && node.Step != _step; node = node.Child("#"))
        {
            node.Step = _step;
            _next.Add(node);
        }
    }

    private sealed class Node(Node? parent, string word)
    {
        public Node? Parent { get; } = parent;

        public string Word { get; } = word;

        public Dictionary<string, Node>? Children { get; set; }

        public HashSet<Binding>? Bindings { get; set; }

        public long Step { get; set; }

        public bool IsEmpty => Children is not { Count: > 0 } && Bindings is not { Count: > 0 };

        public Node? Child(string name) => Children?.GetValueOrDefault(name);
    }
}
