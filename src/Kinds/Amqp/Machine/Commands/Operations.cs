using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>The operations of a batch. The numbers are stored in the log.</summary>
internal enum Op : byte
{
    AddVirtualHost = 1,
    DeleteVirtualHost = 2,
    CheckExchange = 3,
    DeclareExchange = 4,
    DeleteExchange = 5,
    CheckQueue = 6,
    DeclareQueue = 7,
    DeleteQueue = 8,
    Purge = 9,
    Bind = 10,
    Unbind = 11,
    OpenConnection = 20,
    CloseConnection = 21,
    RenewLease = 22,
    CloseChannel = 23,
    LimitChannel = 24,
    Consume = 25,
    Cancel = 26,
    SuspendLeases = 27,
    Interrupt = 28,
    MoveConnection = 29,
    Publish = 30,
    CheckPublish = 31,
    Get = 32,
    Settle = 33,
    Sent = 34,
    Redrive = 35,
    Receive = 40,
    DeleteReceived = 41,
    ChangeDeadline = 42,
    ReceiveBatch = 43,
    CreateQueue = 60,
    ChangeQueue = 61,
    Send = 62,
    ReceiveMessages = 63,
    StartMove = 64,
    CancelMove = 65,
    ChangeAccessKey = 66,
    CreateTopic = 70,
    ChangeTopic = 71,
    DeleteTopic = 72,
    Subscribe = 73,
    ChangeSubscription = 74,
    Unsubscribe = 75,
    PublishToTopic = 76,
    EvictConnection = 80,
    RejectReceived = 81,
    SetPolicy = 82,
    DeletePolicy = 83,
    AwaitPolicies = 84,
}

/// <summary>The table of operations. Each one reads all its arguments before it changes anything.</summary>
internal static class Operations
{
    public static bool MayGrow(Op operation) => operation is Op.Publish or Op.CheckPublish or Op.AddVirtualHost
        or Op.DeclareExchange or Op.DeclareQueue or Op.Bind or Op.Redrive
        or Op.CreateQueue or Op.ChangeQueue or Op.Send or Op.StartMove
        or Op.CreateTopic or Op.ChangeTopic or Op.Subscribe or Op.ChangeSubscription or Op.PublishToTopic;

    public static bool MovesDeadline(Op operation) =>
        operation is Op.OpenConnection or Op.RenewLease or Op.SuspendLeases or Op.MoveConnection or Op.ChangeDeadline;

    public static OpResult Run(QueueState state, Op operation, ref ByteReader from) => operation switch
    {
        Op.AddVirtualHost => ExchangeOperations.AddVirtualHost(state, ref from),
        Op.DeleteVirtualHost => ExchangeOperations.DeleteVirtualHost(state, ref from),
        Op.CheckExchange => ExchangeOperations.CheckExchange(state, ref from),
        Op.DeclareExchange => ExchangeOperations.DeclareExchange(state, ref from),
        Op.DeleteExchange => ExchangeOperations.DeleteExchange(state, ref from),
        Op.Bind or Op.Unbind => ExchangeOperations.ChangeBinding(state, ref from, adds: operation == Op.Bind),
        Op.CheckQueue => QueueOperations.CheckQueue(state, ref from),
        Op.DeclareQueue => QueueOperations.DeclareQueue(state, ref from),
        Op.DeleteQueue => QueueOperations.DeleteQueue(state, ref from),
        Op.Purge => QueueOperations.Purge(state, ref from),
        Op.OpenConnection => SessionOperations.OpenConnection(state, ref from),
        Op.MoveConnection when state.Has(FeatureLevel.ConnectionMoves) =>
            SessionOperations.MoveConnection(state, ref from),
        Op.RenewLease => SessionOperations.RenewLease(state, ref from),
        Op.SuspendLeases => SessionOperations.SuspendLeases(state, ref from),
        Op.Publish => MessageOperations.Publish(state, ref from),
        Op.CheckPublish => MessageOperations.CheckPublish(state, ref from),
        Op.Redrive => MessageOperations.Redrive(state, ref from),
        Op.Receive or Op.ReceiveBatch => ReceiptOperations.Receive(state, ref from, operation == Op.ReceiveBatch),
        Op.DeleteReceived => ReceiptOperations.DeleteReceived(state, ref from),
        Op.ChangeDeadline => ReceiptOperations.ChangeDeadline(state, ref from),
        Op.CreateQueue or Op.ChangeQueue => SqsQueueOperations.Define(state, ref from, operation == Op.CreateQueue),
        Op.ChangeAccessKey => SqsQueueOperations.ChangeAccessKey(state, ref from),
        Op.Send => SqsMessageOperations.Send(state, ref from),
        Op.ReceiveMessages => SqsMessageOperations.Receive(state, ref from),
        >= Op.CreateTopic and <= Op.PublishToTopic when state.Has(FeatureLevel.SnsTopics) =>
            TopicOperations.Run(state, operation, ref from),
        Op.EvictConnection => OperatorOperations.EvictConnection(state, ref from),
        Op.RejectReceived => OperatorOperations.RejectReceived(state, ref from),
        Op.SetPolicy or Op.DeletePolicy => PolicyOperations.Change(state, ref from, sets: operation == Op.SetPolicy),
        Op.AwaitPolicies when state.Has(FeatureLevel.QueuePolicies) => default,
        Op.StartMove => MoveOperations.Start(state, ref from),
        Op.CancelMove => MoveOperations.Cancel(state, ref from),
        _ when state.Connection is null => Refusals.Malformed,
        Op.Interrupt when state.Has(FeatureLevel.Interruptions) => SessionOperations.Interrupt(state),
        Op.CloseConnection => SessionOperations.CloseConnection(state),
        _ when state.Channel == 0 => Refusals.Malformed,
        Op.CloseChannel => SessionOperations.CloseChannel(state, ref from),
        Op.LimitChannel => SessionOperations.LimitChannel(state, ref from),
        Op.Consume => SessionOperations.Consume(state, ref from),
        Op.Cancel => SessionOperations.Cancel(state, ref from),
        Op.Get => MessageOperations.Get(state, ref from),
        Op.Settle => MessageOperations.Settle(state, ref from),
        Op.Sent => MessageOperations.Sent(state, ref from),
        _ => Refusals.Malformed,
    };
}
