using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Door.Access;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.StateMachines.Common;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Passwords as Kafka's tools manage them: for one mechanism each. The users are those of the keyspace.</summary>
internal static class ScramUsersApi
{
    /// <summary>Serves DescribeUserScramCredentials.</summary>
    public static async ValueTask DescribeAsync(KafkaCall call)
    {
        List<string> names = [.. call.Read<DescribeUserScramCredentialsRequest>().Users?.Select(one => one.Name) ?? []];
        using IReadView? view = await Administration.ReadAsync(call).ConfigureAwait(false);
        StreamError error = Administration.ClusterError(call, view);
        if (error != StreamError.None && call.Session.IsLibrdkafka)
        {
            // librdkafka frees a text that it has not allocated if the response as a whole has an error, as that of
            // Apache Kafka does. It survives an error for each user.
            call.Reply(new DescribeUserScramCredentialsResponse
            {
                Results = names.Distinct().DefaultIfEmpty("").ToList()
                    .Lazily(name => new DescribeUserScramCredentialsResponse.Result
                    {
                        User = name,
                        Error = error,
                        ErrorMessage = Apis.Objection.Of(error).Reason,
                    }),
            });
            return;
        }

        var users = new List<(string Name, ImmutableArray<ScramSecret> Secrets)>();
        if (error == StreamError.None)
        {
            users.AddRange(names.Count == 0
                ? AuthQueries.Users(view!).Select(static user => (user.Name, SecretsOf(user))).Where(static user => user.Item2.Length > 0)
                : names.Distinct().Select(name => (name, SecretsOf(AuthQueries.User(view!, name)))));
        }

        HashSet<string> repeated = Repeated.Among(names);
        call.Reply(new DescribeUserScramCredentialsResponse
        {
            Error = error,
            Results = users.Lazily(user => repeated.Contains(user.Name)
                ? new() { User = user.Name, Error = StreamError.DuplicateResource }
                : Describe(user.Name, user.Secrets)),
        });
    }

    /// <summary>Serves AlterUserScramCredentials.</summary>
    public static async ValueTask AlterAsync(KafkaCall call)
    {
        AlterUserScramCredentialsRequest request = call.Read<AlterUserScramCredentialsRequest>();
        IEnumerable<Alteration> alterations = request.Deletions
            .Select(static one => new Alteration(one.User, unchecked((ScramMechanism)one.Mechanism), null))
            .Concat(request.Upsertions.Select(AlterationOf));
        var results = new List<AlterUserScramCredentialsResponse.Result>();
        foreach (IGrouping<string, Alteration> user in alterations.GroupBy(static alteration => alteration.User))
        {
            StreamError error = user.Select(static alteration => alteration.Mechanism).Distinct().Count() < user.Count() ? StreamError.DuplicateResource
                : user.Select(Objection).FirstOrDefault(static objection => objection != StreamError.None);
            call.Audit?.Begin([new("user", user.Key)], "user-password");
            foreach (Alteration alteration in user)
            {
                if (error != StreamError.None) { break; }
                var command = new ByteWriter();
                ChangeScram.Write(command, alteration.User, alteration.Mechanism, alteration.Secret);
                (error, ReadOnlyMemory<byte> reply) =
                    await call.ProposeAsync(command.WrittenMemory).ConfigureAwait(false);
                if (error == StreamError.None) { error = (StreamError)new ByteReader(reply.Span).U16(); }
            }

            call.Audit?.End(error);
            results.Add(new() { User = user.Key, Error = error });
        }

        call.Reply(new AlterUserScramCredentialsResponse { Results = results });
    }

    private static DescribeUserScramCredentialsResponse.Result Describe(string user, ImmutableArray<ScramSecret> all) =>
        new()
        {
            User = user,
            Error = all.IsEmpty ? StreamError.ResourceNotFound : StreamError.None,
            ErrorMessage = all.IsEmpty ? "The user does not exist or has no password." : null,
            Credentials = all.Lazily(static secret => new DescribeUserScramCredentialsResponse.Credential
            {
                Mechanism = (sbyte)secret.Mechanism,
                Iterations = secret.Iterations,
            }),
        };

    private static Alteration AlterationOf(AlterUserScramCredentialsRequest.Upsertion sent)
    {
        var mechanism = unchecked((ScramMechanism)sent.Mechanism);
        bool isGood = sent.Iterations is >= Scram.LeastIterations and <= Scram.MostIterations && sent.Salt.Length > 0
            && Scram.All.Contains(mechanism) && sent.SaltedPassword.Length == Scram.BytesOf(mechanism);
        return isGood
            ? new(sent.User, mechanism, Scram.SecretOf(mechanism, sent.SaltedPassword, sent.Salt, sent.Iterations))
            : new(sent.User, mechanism, null) { IsBad = true };
    }

    private static StreamError Objection(Alteration alteration) =>
        !Scram.All.Contains(alteration.Mechanism) ? StreamError.UnsupportedSaslMechanism
        : alteration.IsBad || alteration.User.Length == 0 ? StreamError.UnacceptableCredential
        : StreamError.None;

    private static ImmutableArray<ScramSecret> SecretsOf(KvUser? user) => ScramSecret.ReadAll(user is null ? default : user.Password.Span);

    private sealed record Alteration(string User, ScramMechanism Mechanism, ScramSecret? Secret)
    {
        /// <summary>What was to be set cannot be taken.</summary>
        public bool IsBad { get; init; }
    }
}
