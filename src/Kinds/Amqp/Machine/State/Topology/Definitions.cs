using System.Text;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>The flags of a declared queue or exchange. The numbers are stored.</summary>
[Flags]
public enum Traits
{
    /// <summary>No flag.</summary>
    None = 0,

    /// <summary>It was declared durable. Everything is stored alike, but a second declare must agree.</summary>
    Durable = 1,

    /// <summary>A queue ends with its last consumer, and an exchange with its last binding.</summary>
    AutoDelete = 2,

    /// <summary>The queue belongs to one connection.</summary>
    Exclusive = 4,

    /// <summary>Clients cannot publish to the exchange.</summary>
    Internal = 8,

    /// <summary>The door chose the queue's name, which begins with <c>amq.</c> and cannot be guessed.</summary>
    ServerNamed = 16,

    /// <summary>The queue has the rules of its type. The machine sets this on new queues from level 26 on.</summary>
    Typed = 32,
}

/// <summary>An exchange.</summary>
/// <param name="Id">Its id; 0 for a built-in exchange.</param>
/// <param name="VirtualHost">Its virtual host.</param>
/// <param name="Name">Its name.</param>
/// <param name="Type">Its type, as declared.</param>
/// <param name="Traits">Its flags.</param>
/// <param name="Arguments">Its arguments, as declared.</param>
/// <param name="Policy">Defaults for the arguments, with which a second declare need not agree.</param>
public sealed record ExchangeDefinition(
    long Id, string VirtualHost, string Name, string Type, Traits Traits, FieldTable Arguments, FieldTable Policy)
{
    internal const string TraceName = "amq.rabbitmq.trace";

    /// <summary>True if it is an <see cref="SnsTopic"/>.</summary>
    public bool IsSns => Type == SnsTopic.ExchangeType;

    /// <summary>The user that has set up its <see cref="Route"/>; null without a login.</summary>
    internal string? Author { get; init; }

    internal string? Alternate => (Arguments["alternate-exchange"] ?? Policy["alternate-exchange"])?.Text;

    internal byte[] Key => Rows.Named(RowKind.Exchange, VirtualHost, Name);

    internal long Weight => 1000 + (3 * (Name.Length + Arguments.Bytes.Length + Policy.Bytes.Length));

    /// <summary>Returns the route to its alternate exchange, if that has an author.</summary>
    public Route? Route() => Author is null ? null : new(Author, VirtualHost, Name, Alternate);

    internal static IEnumerable<ExchangeDefinition> BuiltIn(string virtualHost) =>
        new (string Name, string Type)[]
        {
            ("", "direct"), ("amq.direct", "direct"), ("amq.fanout", "fanout"), ("amq.headers", "headers"),
            ("amq.match", "headers"), ("amq.topic", "topic"),
        }.Select(one => new ExchangeDefinition(0, virtualHost, one.Name, one.Type, Traits.Durable, default, default));

    /// <summary>The exchange of RabbitMQ's tracer. Tools bind to it, and it is silent while tracing is off.</summary>
    internal static ExchangeDefinition Trace(string virtualHost) =>
        new(0, virtualHost, TraceName, "topic", Traits.Durable | Traits.Internal, default, default);

    internal static ExchangeDefinition Read(ref ByteReader from) =>
        new(from.VarInt(), from.Text(), from.Text(), from.Text(), (Traits)from.U8(), from.Table(), from.Table())
        {
            Author = from.OptionalText(),
        };

    internal void Write(ByteWriter to)
    {
        to.VarInt(Id);
        to.Text(VirtualHost);
        to.Text(Name);
        to.Text(Type);
        to.U8((byte)Traits);
        to.Table(Arguments);
        to.Table(Policy);
        if (Author is not null) { to.Text(Author); }
    }
}

/// <summary>A queue.</summary>
/// <param name="Id">Its id. A later queue of the same name has another one.</param>
/// <param name="VirtualHost">Its virtual host.</param>
/// <param name="Name">Its name.</param>
/// <param name="Traits">Its flags.</param>
/// <param name="Owner">The connection of an exclusive queue; otherwise 0.</param>
/// <param name="Created">The Unix time of its creation, in milliseconds.</param>
/// <param name="Arguments">Its arguments, as declared.</param>
/// <param name="Policy">
/// Defaults for the arguments, with which a second declare need not agree. SQS keeps its attributes here.
/// </param>
public sealed record QueueDefinition(
    long Id, string VirtualHost, string Name, Traits Traits, long Owner, long Created, FieldTable Arguments,
    FieldTable Policy)
{
    /// <summary>What a standing policy gives it, or null.</summary>
    public AppliedPolicy? Applied { get; internal init; }

    /// <summary>The user that declared a server-named queue that is not exclusive; otherwise null.</summary>
    /// <remarks>It is optional in the encoding, so a definition must come last in its row.</remarks>
    internal string? Declarer { get; init; }

    /// <summary>The user that has set up its <see cref="Route"/>; null without a login.</summary>
    internal string? Author { get; init; }

    internal bool HasAuthorOrPolicy => Author is not null || Applied is not null;

    internal byte[] Key => Rows.Named(RowKind.Queue, VirtualHost, Name);

    internal long Weight => 1000 + (3 * (Name.Length + Arguments.Bytes.Length + Policy.Bytes.Length));

    /// <summary>Returns the settings that the arguments and the policy give together.</summary>
    public QueueSettings Settings()
    {
        // This is the only argument that a policy overrides in RabbitMQ.
        bool overrides = Applied?.Arguments["x-overflow"] is not null && Arguments["x-queue-type"]?.Text == "quorum";
        FieldTable arguments = overrides ? Arguments.Without("x-overflow") : Arguments;
        return new(arguments, EffectivePolicy(), Traits.HasFlag(Traits.Typed));
    }

    /// <summary>Returns its own policy, with the values of the standing one in their place.</summary>
    public FieldTable EffectivePolicy() =>
        Applied?.Arguments.Fields().Aggregate(Policy, static (all, one) => all.With(one.Name, one.Value)) ?? Policy;

    /// <summary>Returns the route of its dead letters, if that has an author.</summary>
    public Route? Route() => Author is null ? null : new(
        Author, VirtualHost, Guards.IsReserved(Name) ? null : Name,
        Settings() switch
        {
            { DeadLetterExchange: "", DeadLetterKey: { } queue } => Guards.IsReserved(queue) ? null : queue,
            var settings => settings.DeadLetterExchange,
        });

    internal static QueueDefinition Read(ref ByteReader from)
    {
        var queue = new QueueDefinition(
            from.VarInt(), from.Text(), from.Text(), (Traits)from.U8(), from.VarInt(), from.VarInt(), from.Table(),
            from.Table());
        return from.Remaining == 0 ? queue : queue with
        {
            Declarer = from.OptionalText(),
            Author = from.OptionalText(),
            Applied = from.OptionalText() is { } policy ? new(policy, from.Table()) : null,
        };
    }

    internal void Write(ByteWriter to)
    {
        to.VarInt(Id);
        to.Text(VirtualHost);
        to.Text(Name);
        to.U8((byte)Traits);
        to.Numbers(Owner, Created);
        to.Table(Arguments);
        to.Table(Policy);
        if (Declarer is not null || HasAuthorOrPolicy) { to.Text(Declarer ?? ""); }
        if (HasAuthorOrPolicy) { to.Text(Author ?? ""); }
        if (Applied is null) { return; }
        to.Text(Applied.Name);
        to.Table(Applied.Arguments);
    }
}

/// <summary>A binding.</summary>
/// <param name="Id">Its id.</param>
/// <param name="VirtualHost">Its virtual host.</param>
/// <param name="Source">The exchange whose messages it routes.</param>
/// <param name="Destination">The queue or exchange that gets them.</param>
/// <param name="IsToExchange">True if the destination is an exchange.</param>
/// <param name="RoutingKey">Its key or pattern.</param>
/// <param name="Arguments">Its arguments.</param>
public sealed record BindingDefinition(
    long Id, string VirtualHost, string Source, string Destination, bool IsToExchange, string RoutingKey,
    FieldTable Arguments)
{
    /// <summary>The user that has set up its <see cref="Route"/>; null without a login.</summary>
    internal string? Author { get; init; }

    internal byte[] Key =>
        [.. Rows.Named(RowKind.Binding, VirtualHost), .. Rows.Key(RowKind.Binding, Id).AsSpan(1)];

    internal long Weight => 600 + (6 * (Source.Length + Destination.Length + RoutingKey.Length))
        + (12 * Arguments.Bytes.Length) + (250 * RoutingKey.AsSpan().Count('.'));

    /// <summary>Returns its route, if it has an author.</summary>
    public Route? Route() => Author is null ? null : new(Author, VirtualHost, Source, Destination);

    /// <summary>Returns a text that is equal for equal bindings of one source.</summary>
    internal string Identity() => new StringBuilder().Append(IsToExchange ? 'e' : 'q').Append((char)Destination.Length)
        .Append(Destination).Append((char)RoutingKey.Length).Append(RoutingKey).Append(Arguments.Canonical())
        .ToString();

    internal static BindingDefinition Read(ref ByteReader from) =>
        new(from.VarInt(), from.Text(), from.Text(), from.Text(), from.Bool(), from.Text(), from.Table())
        {
            Author = from.OptionalText(),
        };

    internal void Write(ByteWriter to)
    {
        to.VarInt(Id);
        to.Text(VirtualHost);
        to.Text(Source);
        to.Text(Destination);
        to.Bool(IsToExchange);
        to.Text(RoutingKey);
        to.Table(Arguments);
        if (Author is not null) { to.Text(Author); }
    }
}
