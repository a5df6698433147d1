using Quorate.Core;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Items;

/// <summary>What a write does to its item.</summary>
public enum WriteAction : byte
{
    /// <summary>Replaces it.</summary>
    Put,

    /// <summary>Changes some attributes, and creates it if it is missing.</summary>
    Update,

    /// <summary>Deletes it.</summary>
    Delete,

    /// <summary>Only checks the condition. With <see cref="ReturnValues.AllOld"/> it reads the item.</summary>
    Check,
}

/// <summary>The attributes that a write returns.</summary>
public enum ReturnValues : byte
{
    /// <summary>No attributes.</summary>
    None,

    /// <summary>The item before the write.</summary>
    AllOld,

    /// <summary>The updated attributes before the write.</summary>
    UpdatedOld,

    /// <summary>The item after the write.</summary>
    AllNew,

    /// <summary>The updated attributes after the write.</summary>
    UpdatedNew,
}

/// <summary>A write of one item, alone or in a batch or a transaction.</summary>
/// <param name="TableId">The table.</param>
/// <param name="Action">What it does.</param>
/// <param name="Item">The whole item for a put, and otherwise its key.</param>
public sealed record ItemWrite(long TableId, WriteAction Action, Item Item)
{
    /// <summary>What must hold for the stored item.</summary>
    public Condition? Condition { get; init; }

    /// <summary>The changes of an update.</summary>
    public Update? Update { get; init; }

    /// <summary>The attributes that the reply has.</summary>
    public ReturnValues Returns { get; init; }

    /// <summary>True if the reply has the item that failed the condition.</summary>
    public bool ReturnsOnFailure { get; init; }

    /// <summary>True if a second attempt could have another effect or reply than the first.</summary>
    public bool NeedsInvocation =>
        Action == WriteAction.Update || Condition is not null || Returns != ReturnValues.None;

    /// <summary>True if it stores an item, so that an alarm refuses it.</summary>
    public bool TakesSpace => Action is WriteAction.Put or WriteAction.Update;

    /// <summary>False if it only reads, or deletes an item or parts of one.</summary>
    public bool NeedsQuota => TakesSpace && Update is not { Creates: false };

    /// <summary>Reads a write.</summary>
    public static ItemWrite Read(ref ByteReader from)
    {
        var write = new ItemWrite(
            from.Natural(), (WriteAction)from.ReadCount((int)WriteAction.Check), Item.Read(ref from))
        {
            Condition = Condition.ReadOptional(ref from),
            Update = Update.ReadOptional(ref from),
            Returns = (ReturnValues)from.ReadCount((int)ReturnValues.UpdatedNew),
            ReturnsOnFailure = from.Bool(),
        };
        from.Require(write.Update is null || write.Action == WriteAction.Update);
        return write;
    }

    /// <summary>Appends the encoded write.</summary>
    public void Write(ByteWriter to)
    {
        to.Natural(TableId);
        to.U8((byte)Action);
        Item.Write(to);
        Condition.WriteOptional(to, Condition);
        Update.WriteOptional(to, Update);
        to.U8((byte)Returns);
        to.Bool(ReturnsOnFailure);
    }
}
