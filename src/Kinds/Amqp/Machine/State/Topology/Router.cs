using System.Text;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>Finds where a message goes. It changes no state.</summary>
internal sealed class Router(QueueState state)
{
    private readonly List<string> _keys = [];
    private readonly List<Binding> _matches = [];
    private readonly Stack<Exchange> _pending = new();
    private readonly List<Destination> _paused = [];
    private long _visit;
    private bool _looksAhead;

    /// <summary>The queues and delayed exchanges that the last routing found, each once, in the order of ids.</summary>
    public List<Destination> Targets { get; } = [];

    /// <summary>The routing keys of the last routing.</summary>
    public List<string> Keys => _keys;

    /// <summary>True if a paused route keeps the routed message from a destination.</summary>
    public bool IsBlocked => _paused.Count > 0 && _paused.Exists(one => one.Visit != _visit);

    /// <summary>Returns the header <c>x-delay</c> in milliseconds. Some clients send it as a string.</summary>
    public static long DelayOf(scoped in MessageProperties properties) =>
        !properties.HasHeader("x-delay"u8) || properties.Headers["x-delay"] is not { } value ? 0 : Math.Clamp(
            value.Number ?? (long?)value.Real ?? (long.TryParse(value.Data.Span, out long parsed) ? parsed : 0),
            0, QueueLimits.Duration);

    /// <summary>Returns the routing keys in the header <c>CC</c> or <c>BCC</c>.</summary>
    public static IEnumerable<string> KeysIn(FieldValue? header) =>
        header?.Items().Select(static item => item.Text).OfType<string>() ?? [];

    public void Route(Exchange first, scoped in Message message, bool isDue = false) =>
        Walk(first, message, isDue, looksAhead: false);

    /// <summary>
    /// Returns a forbidden queue that the routed message could reach only because one of its keys names it, or null.
    /// That happens if the default exchange is an alternate exchange on its way, or takes its dead letter.
    /// </summary>
    public string? FindSteered(Exchange first, scoped in Message message, Predicate<string> isForbidden)
    {
        VirtualHost host = first.Host;
        if (!HasReachedDefault() && !_keys.Exists(IsSteered)) { return null; }
        Walk(first, message, isDue: true, looksAhead: true);
        string? found = HasReachedDefault() ? _keys.Find(IsSteered) : null;
        Route(first, message);
        return found;

        bool HasReachedDefault() => host.Exchanges[""].Visit == _visit;

        bool IsSteered(string key) =>
            host.Queues.TryGetValue(key, out LiveQueue? queue) && queue.Visit != _visit && isForbidden(key);
    }

    // A look ahead also follows the dead letters that keep their keys, and stops at the default exchange.
    private void Walk(Exchange first, scoped in Message message, bool isDue, bool looksAhead)
    {
        (_visit, _looksAhead) = (_visit + 1, looksAhead);
        Targets.Clear();
        _paused.Clear();
        _keys.Clear();
        _keys.Add(Encoding.UTF8.GetString(message.RoutingKey));
        if (message.Properties.HasHeader("CC"u8)) { _keys.AddRange(KeysIn(message.Properties.Headers["CC"])); }
        if (message.HiddenKeys is { } hidden) { _keys.AddRange(hidden); }
        Dictionary<string, FieldValue>? headers = null;
        Reach(first);
        while (_pending.TryPop(out Exchange? exchange))
        {
            if (exchange.IsSns) { continue; }
            if (exchange.IsDelayed && !isDue && DelayOf(message.Properties) > 0) { Targets.Add(exchange); }
            else if (exchange.Definition.Name.Length == 0) { ReachByName(exchange.Host); }
            else { Follow(exchange, exchange.Type == "headers" ? headers ??= HeadersOf(message.Properties) : null); }
        }

        if (Targets.Count > 1) { Targets.Sort(static (one, other) => one.Id.CompareTo(other.Id)); }
    }

    private static Dictionary<string, FieldValue> HeadersOf(scoped in MessageProperties properties)
    {
        var headers = new Dictionary<string, FieldValue>(StringComparer.Ordinal);
        foreach ((string name, FieldValue value) in properties.Headers.Fields()) { headers.TryAdd(name, value); }
        return headers;
    }

    private void ReachByName(VirtualHost host)
    {
        if (_looksAhead) { return; }
        foreach (string key in _keys) { Reach(host.Queues.GetValueOrDefault(key)); }
    }

    private void Follow(Exchange exchange, Dictionary<string, FieldValue>? headers)
    {
        bool hasMatch = false;
        for (int key = 0; key < (exchange.Index is null ? 1 : _keys.Count); key++)
        {
            _matches.Clear();
            if (exchange.Index is { } index) { index.Match(_keys[key], _matches); }
            else { _matches.AddRange(exchange.Bindings.Values); }
            foreach (Binding binding in _matches)
            {
                if (headers is not null && !binding.Pattern.Matches(headers, state.Has(FeatureLevel.RabbitMqDetails)))
                {
                    continue;
                }

                hasMatch |= TryReach(binding.Destination, binding.Route);
            }
        }

        if (!hasMatch && exchange.Alternate is { } name && exchange.Host.Exchanges.GetValueOrDefault(name) is { } next)
        {
            TryReach(next, exchange.Route);
        }
    }

    private bool TryReach(Destination destination, Route? route)
    {
        bool isPaused = state.IsPaused(route);
        if (isPaused) { _paused.Add(destination); }
        else { Reach(destination); }
        return !isPaused;
    }

    private void Reach(Destination? destination)
    {
        if (destination is null || destination.Visit == _visit) { return; }
        destination.Visit = _visit;
        if (destination is Exchange exchange) { _pending.Push(exchange); }
        else if (!_looksAhead) { Targets.Add(destination); }
        else if (destination is LiveQueue { Settings: { DeadLetterExchange: { } next, DeadLetterKey: null } })
        {
            Reach(destination.Host.Exchanges.GetValueOrDefault(next));
        }
    }
}
