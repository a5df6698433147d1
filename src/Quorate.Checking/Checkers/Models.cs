namespace Quorate.Checking.Checkers;

/// <summary>The registry of models. To add a model, write its class and list it here.</summary>
public static class Models
{
    /// <summary>Linearizable registers.</summary>
    public static IModel Register { get; } = new RegisterModel();

    /// <summary>All models.</summary>
    public static IReadOnlyList<IModel> All { get; } =
    [
        new AppendModel(),
        Register,
        new SetModel(),
        new EtcdModel(),
        new LockModel(),
        new LeaseModel(),
        new LogModel(),
        new QueueModel(),
        new DeliveryModel(),
        new UserModel(),
    ];

    /// <summary>Returns the model with the given name, or null if there is no such model.</summary>
    public static IModel? Find(string name) => All.FirstOrDefault(model => model.Name == name);
}
