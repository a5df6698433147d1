namespace Quorate.Conformance.Tests.Amqp.Differential;

/// <summary>The random values of a seed. They come from small sets, so that keys and headers often match.</summary>
internal sealed class Choices(int seed)
{
    public const int Day = 86_400_000;

    private readonly Random _random = new(seed);
    private int _messages;

    public int Below(int limit) => _random.Next(limit);

    public bool OneIn(int count) => Below(count) == 0;

    public T Of<T>(params IReadOnlyList<T> values) => values[Below(values.Count)];

    public string Key() => Of("", "a", "a", "b", "a.b", "a.b.a", "a..b", ".", "é");

    public string Pattern() => OneIn(2) ? Key() : Of("#", "*", "a.*", "a.#", "#.b", "*.*", "#.a.#", "a.*.b", "*.#");

    public Table Headers()
    {
        Table headers = [];
        for (int left = Below(3); left > 0; left--) { headers[Of("h", "h", "i", "x-h")] = Value(); }
        return headers;
    }

    public Table BindingArguments()
    {
        Table arguments = Headers();
        if (!OneIn(4)) { arguments["x-match"] = Of("all", "any", "all-with-x", "any-with-x"); }
        return arguments;
    }

    public Content Plain(int size = 8) => new(++_messages, size);

    /// <summary>Returns a message with random properties.</summary>
    /// <param name="key">Gives the routing keys for <c>CC</c> and <c>BCC</c>.</param>
    public Content Message(Func<string> key)
    {
        Content content = Plain(OneIn(40) ? RequestWriter.FrameBytes - 9 + Below(3) : Of(0, 8, 8, 8, 20, 50));
        Table headers = Headers();
        if (OneIn(8)) { headers[Of("CC", "BCC")] = new object[] { key(), key() }; }
        if (headers.Count > 0 || OneIn(4)) { content.Properties[Content.Headers] = headers; }
        if (OneIn(2)) { content.Properties[Content.Priority] = (byte)Below(8); }
        if (OneIn(6)) { content.Properties[Content.Expiration] = $"{Day}"; }
        if (OneIn(8)) { content.Properties[Content.Timestamp] = (ulong)Below(1_000_000); }
        if (OneIn(8)) { content.Properties[Content.UserId] = "guest"; }
        if (OneIn(4)) { content.Properties[Of(0, 1, 5, Content.ReplyTo, 8, 10, 12, 13)] = Key(); }
        return content;
    }

    /// <summary>Returns valid arguments of a queue.</summary>
    /// <param name="isQuorum">True for a quorum queue.</param>
    /// <param name="dead">The name of its dead-letter queue, and of an exchange that leads there.</param>
    public Table QueueArguments(bool isQuorum, string dead)
    {
        Table arguments = [];
        Add(isQuorum ? 1 : 2, "x-queue-type", isQuorum ? "quorum" : "classic");
        Add(1, "x-dead-letter-exchange", Of("", "", dead, dead, "missing"));
        Add(arguments["x-dead-letter-exchange"] is "" ? 1 : 3, "x-dead-letter-routing-key", dead);
        if (OneIn(6) && arguments.Remove("x-dead-letter-exchange")) { arguments.Remove("x-dead-letter-routing-key"); }
        Add(3, "x-max-length", Below(8));
        Add(6, "x-max-length-bytes", Of(0L, 40, 100));
        Add(2, "x-overflow", isQuorum ? "drop-head" : Of("drop-head", "reject-publish", "reject-publish-dlx"));
        Add(8, "x-expires", Day);
        Add(4, "x-single-active-consumer", !OneIn(5));
        Add(8, "x-queue-leader-locator", Of("balanced", "client-local"));
        Add(8, "custom", Below(2));
        Add(2, isQuorum ? "x-delivery-limit" : "x-max-priority", (short)(Below(5) - (isQuorum ? 1 : 0)));
        Add(8, isQuorum ? "x-quorum-initial-group-size" : "x-queue-mode", isQuorum ? 1 : "lazy");

        // With limits or priorities, it would matter whether a message expires at the head of its queue.
        bool isPlain = !isQuorum && !arguments.Keys.Any(static key => key.Contains("max", StringComparison.Ordinal));
        Add(isPlain ? 2 : 6, "x-message-ttl", isPlain ? 0 : Day);
        return arguments;

        void Add(int oneIn, string name, object value)
        {
            if (OneIn(oneIn)) { arguments[name] = value; }
        }
    }

    private object? Value() => Of<object?>(
        "1", "1", "1"u8.ToArray(), "1"u8.ToArray(), "2", 1, 1L, (short)1, 1f, 1d, true, null, new object[] { "1" },
        new Table { ["n"] = 1 });
}
