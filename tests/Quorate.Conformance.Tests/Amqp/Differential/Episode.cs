using static Quorate.Conformance.Tests.Amqp.Differential.Request;

namespace Quorate.Conformance.Tests.Amqp.Differential;

/// <summary>A sequence with random sizes and arguments that a random walk would hardly reach.</summary>
internal abstract class Episode(Comparison both, Choices choose, string prefix, bool isQuorum)
{
    protected const int Publisher = 0;
    protected const int Worker = 1;
    protected const int Standby = 2;

    protected Comparison Both => both;

    protected Choices Choose => choose;

    protected string Prefix => prefix;

    protected bool IsQuorum => isQuorum;

    protected string Type => isQuorum ? "quorum" : "classic";

    /// <summary>Declares a queue of the episode's type, and returns its full name.</summary>
    protected string Queue(string name, Table? arguments = null, string? dead = null)
    {
        arguments ??= [];
        arguments.TryAdd("x-queue-type", Type);
        if (dead is not null)
        {
            (arguments["x-dead-letter-exchange"], arguments["x-dead-letter-routing-key"]) = ("", $"{prefix}.{dead}");
        }

        name = $"{prefix}.{name}";
        both.Queues[name] = arguments["x-queue-type"] is "quorum";
        both.Send(Publisher, 1, Declare(name, arguments));
        return name;
    }

    protected Request[] Messages(string queue, int count, Func<Content>? next = null) =>
        [Confirm, .. Enumerable.Range(0, count).Select(_ => Publish("", queue, next?.Invoke() ?? choose.Plain()))];

    protected Content MessageWith(int property, object value)
    {
        Content content = choose.Plain();
        content.Properties[property] = value;
        return content;
    }

    protected void Fill(string queue, int count, Func<Content>? next = null) =>
        both.Run(Publisher, 1, Messages(queue, count, next));

    /// <summary>Compares all ready messages of a queue.</summary>
    protected void Empty(string queue)
    {
        both.Send(Standby, 9, Consume(queue, "rest", isAutoAck: true));
        both.Compare(() => both.Ready(queue) == 0);
        both.Run(Standby, 9, CloseChannel);
    }
}
