using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>The operations on virtual hosts, exchanges and bindings. Removing what does not exist succeeds.</summary>
public static class ExchangeOperations
{
    /// <summary>Adds a virtual host, which only root may do. Returns 1 if it is new, and otherwise 0.</summary>
    public static void AddVirtualHost(this BatchWriter batch, string name) => batch.Add(Op.AddVirtualHost).Text(name);

    /// <summary>
    /// Deletes a virtual host with its queues and connections, which only root may do. Returns 1 if it existed, and
    /// otherwise 0. The virtual host <c>/</c> is only emptied.
    /// </summary>
    public static void DeleteVirtualHost(this BatchWriter batch, string name) =>
        batch.Add(Op.DeleteVirtualHost).Text(name);

    /// <summary>Declares an exchange passively.</summary>
    public static void CheckExchange(this BatchWriter batch, string name) => batch.Add(Op.CheckExchange).Text(name);

    /// <summary>Declares an exchange. A policy that is not null replaces the exchange's.</summary>
    public static void DeclareExchange(
        this BatchWriter batch, string name, string type, Traits traits, FieldTable arguments = default,
        FieldTable? policy = null)
    {
        ByteWriter to = batch.Add(Op.DeclareExchange);
        to.Text(name);
        to.Text(type);
        to.U8((byte)traits);
        to.Table(arguments);
        to.Bool(policy is not null);
        to.Table(policy ?? default);
    }

    /// <summary>Deletes an exchange, its bindings and the messages that it delays.</summary>
    public static void DeleteExchange(this BatchWriter batch, string name, bool ifUnused = false)
    {
        ByteWriter to = batch.Add(Op.DeleteExchange);
        to.Text(name);
        to.Bool(ifUnused);
    }

    /// <summary>Binds a queue or an exchange to an exchange.</summary>
    public static void Bind(
        this BatchWriter batch, string source, string destination, string key, FieldTable arguments = default,
        bool isToExchange = false) =>
        new BindingDefinition(0, "", source, destination, isToExchange, key, arguments).Write(batch.Add(Op.Bind));

    /// <summary>Removes a binding.</summary>
    public static void Unbind(
        this BatchWriter batch, string source, string destination, string key, FieldTable arguments = default,
        bool isToExchange = false) =>
        new BindingDefinition(0, "", source, destination, isToExchange, key, arguments).Write(batch.Add(Op.Unbind));

    internal static OpResult AddVirtualHost(QueueState state, ref ByteReader from)
    {
        string name = from.Name();
        if (!from.AtEnd) { return Refusals.Malformed; }
        if (!state.Rights.IsRoot) { return Refusals.Denied(state, "configure", $"vhost '{name}'"); }
        if (name.Length == 0 || name.Any(static letter => char.IsControl(letter) || letter == '\uFFFD'))
        {
            return new(ReplyCode.PreconditionFailed, "the name of a vhost must be text without control characters");
        }

        if (state.Topology.Host(name) is not null) { return OpResult.Done(0); }
        OpResult? refusal = HostGrants.CheckChange(state, name) ?? Guards.CheckSpace(state, TopologyBook.HostWeight);
        if (refusal is not null) { return refusal.Value; }
        state.Topology.AddHost(name);
        return OpResult.Done(1);
    }

    internal static OpResult DeleteVirtualHost(QueueState state, ref ByteReader from)
    {
        string name = from.Name();
        if (!from.AtEnd) { return Refusals.Malformed; }
        if (!state.Rights.IsRoot) { return Refusals.Denied(state, "configure", $"vhost '{name}'"); }
        if (state.Topology.Host(name) is not { } host) { return OpResult.Done(0); }
        if (HostGrants.CheckChange(state, name) is { } refusal) { return refusal; }
        state.Topology.DeleteHost(host);
        return OpResult.Done(1);
    }

    internal static OpResult CheckExchange(QueueState state, ref ByteReader from)
    {
        string name = from.CleanName();
        return !from.AtEnd ? Refusals.Malformed
            : name.Length == 0 ? Refusals.DefaultExchange
            : Guards.CheckExchange(state, name, Need.Any)
                ?? (state.Host.Exchanges.ContainsKey(name) ? default : Refusals.NoExchange(state, name));
    }

    internal static OpResult DeclareExchange(QueueState state, ref ByteReader from)
    {
        (string name, string type) = (from.CleanName(), from.Name());
        Traits traits = (Traits)from.U8() & (Traits.Durable | Traits.AutoDelete | Traits.Internal);
        (FieldTable arguments, bool hasPolicy, FieldTable policy) = (from.Table(), from.Bool(), from.Table());
        if (!from.AtEnd) { return Refusals.Malformed; }
        if (name.Length == 0) { return Refusals.DefaultExchange; }
        var wanted = new ExchangeDefinition(0, state.Host.Name, name, type, traits, arguments, policy);
        if ((Guards.CheckExchange(state, name, Need.Any) ?? FindInvalid(state, wanted)) is { } fault) { return fault; }
        if (state.Host.Exchanges.TryGetValue(name, out Exchange? exchange))
        {
            ExchangeDefinition current = exchange.Definition;
            if (Compare(Refusals.Exchange(state, name), wanted, current) is { } difference) { return difference; }
            if (!hasPolicy || policy.Bytes.Span.SequenceEqual(current.Policy.Bytes.Span))
            {
                if (state.IsPaused(exchange.Route) && CheckRights(state, current) is null)
                {
                    state.Topology.Redefine(exchange, current with { Author = state.Author });
                }

                return default;
            }

            wanted = current with { Policy = policy };
        }

        if (Guards.IsReserved(name)) { return Refusals.Reserved("exchange", name); }
        if (wanted.Alternate != exchange?.Definition.Alternate)
        {
            wanted = wanted with { Author = wanted.Alternate is null ? null : state.Author };
        }

        OpResult? refusal = CheckRights(state, wanted)
            ?? Guards.CheckDeclare(state, wanted.Weight - (exchange?.Definition.Weight ?? 0));
        if (refusal is not null) { return refusal.Value; }
        if (exchange is null) { state.Topology.Add(wanted with { Id = state.NextId() }); }
        else { state.Topology.Redefine(exchange, wanted); }
        return default;
    }

    internal static OpResult DeleteExchange(QueueState state, ref ByteReader from)
    {
        (string name, bool ifUnused) = (from.CleanName(), from.Bool());
        if (!from.AtEnd) { return Refusals.Malformed; }
        if (name.Length == 0) { return Refusals.DefaultExchange; }
        if (Guards.IsReserved(name))
        {
            return new(ReplyCode.AccessRefused, $"deletion of system {Refusals.Exchange(state, name)} not allowed");
        }

        if (Guards.CheckExchange(state, name, Need.Manage) is { } refusal) { return refusal; }
        if (!state.Host.Exchanges.TryGetValue(name, out Exchange? exchange)) { return default; }
        if (ifUnused && exchange.Bindings.Count > 0)
        {
            return new(ReplyCode.PreconditionFailed, $"{Refusals.Exchange(state, name)} in use");
        }

        state.Topology.Delete(exchange);
        return default;
    }

    internal static OpResult ChangeBinding(QueueState state, ref ByteReader from, bool adds)
    {
        var wanted = new BindingDefinition(
            from.VarInt(), from.Name(), from.CleanName(), from.CleanName(), from.Bool(), from.Name(), from.Table());
        if (!from.AtEnd) { return Refusals.Malformed; }
        (string name, bool isToExchange) = (wanted.Destination, wanted.IsToExchange);
        if (wanted.Source.Length == 0 || (isToExchange && name.Length == 0)) { return Refusals.DefaultExchange; }
        Exchange? source = state.Host.Exchanges.GetValueOrDefault(wanted.Source);
        Binding? current = source?.Bindings.GetValueOrDefault(wanted.Identity());

        // Repeating a binding changes nothing, so a client that may only consume can do it.
        bool repeats = adds && current is not null && !state.IsPaused(current.Route);
        Need need = repeats ? Need.Any : Need.Manage;
        OpResult? refusal = Guards.CheckExchange(state, wanted.Source, repeats ? Need.Any : Need.Read)
            ?? CheckDestination(need)
            ?? (adds && !repeats ? CheckDestination(Need.Write) : null) // A publish checks only its first exchange.
            ?? (source is null ? Refusals.NoExchange(state, wanted.Source)
                : !isToExchange ? Guards.FindQueue(state, name, need, out _)
                : state.Host.Exchanges.ContainsKey(name) ? null : Refusals.NoExchange(state, name));
        if (!adds && current is null && refusal?.Code == ReplyCode.ResourceLocked
            && state.Has(FeatureLevel.RabbitMqDetails))
        {
            return default;
        }

        if (refusal is { } failure) { return !adds && failure.Code == ReplyCode.NotFound ? default : failure; }
        if (source!.IsSns || (isToExchange && state.Host.Exchanges[name].IsSns))
        {
            return new(ReplyCode.AccessRefused, "an SNS topic has no bindings; use Subscribe and Unsubscribe of SNS");
        }

        if (!adds && current is not null) { state.Topology.RemoveBindings([current]); }
        if (!adds || repeats) { return default; }
        if (current is not null)
        {
            state.Topology.Redefine(current, state.Author);
            return default;
        }

        if (!isToExchange
            && ServerNamedQueues.CheckSource(state, state.Host.Queues[name].Definition, wanted.Source) is { } denial)
        {
            return denial;
        }

        if (source.Type == "headers" && !HeaderPattern.IsValid(wanted.Arguments))
        {
            return new(
                ReplyCode.PreconditionFailed,
                $"Invalid x-match field value '{wanted.Arguments["x-match"]}'; "
                + "expected all, any, all-with-x, or any-with-x");
        }

        Traits traits = isToExchange ? Traits.None : state.Host.Queues[name].Definition.Traits;
        if (Guards.CheckDeclare(state, wanted.Weight, traits) is { } shortage) { return shortage; }
        string? author = isToExchange || !Guards.IsReserved(name) ? state.Author : null; // See ServerNamedQueues.
        state.Topology.Add(wanted with { Id = state.NextId(), VirtualHost = state.Host.Name, Author = author });
        return default;

        OpResult? CheckDestination(Need right) =>
            isToExchange ? Guards.CheckExchange(state, name, right) : Guards.CheckQueue(state, name, right);
    }

    private static OpResult? CheckRights(QueueState state, ExchangeDefinition wanted) =>
        Guards.CheckExchange(state, wanted.Name, Need.Manage) ?? (wanted.Alternate is not { } target ? null
            : Guards.CheckExchange(state, target, Need.Write) ?? Guards.CheckExchange(state, wanted.Name, Need.Divert));

    private static OpResult? FindInvalid(QueueState state, ExchangeDefinition wanted)
    {
        string? fault = wanted.Type != Exchange.Delayed
            ? Exchange.IsPlainType(wanted.Type) ? null : $"unknown exchange type '{wanted.Type}'"
            : Exchange.IsPlainType(wanted.Arguments["x-delayed-type"]?.Text) ? null
            : "Invalid argument, 'x-delayed-type' must be an existing exchange type";
        if (wanted.Arguments["alternate-exchange"] is { Text: null } alternate)
        {
            fault ??= $"invalid arg 'alternate-exchange' for {Refusals.Exchange(state, wanted.Name)}: "
                + $"{{unacceptable_type,{alternate.TypeName}}}";
        }

        return fault is null ? null : new OpResult(ReplyCode.PreconditionFailed, fault);
    }

    private static OpResult? Compare(string what, ExchangeDefinition wanted, ExchangeDefinition current) =>
        Refusals.Differs(what, "type", wanted.Type, current.Type)
        ?? Refusals.Differs(what, "durable", Traits.Durable, wanted.Traits, current.Traits)
        ?? Refusals.Differs(what, "auto_delete", Traits.AutoDelete, wanted.Traits, current.Traits)
        ?? Refusals.Differs(what, "internal", Traits.Internal, wanted.Traits, current.Traits)
        ?? Refusals.Differs(what, "alternate-exchange", wanted.Arguments, current.Arguments)
        ?? (wanted.Type == Exchange.Delayed
            ? Refusals.Differs(what, "x-delayed-type", wanted.Arguments, current.Arguments)
            : null);
}
