# Spring Boot 3's names for what the tests of the starter import or set.
s/boot\.health\.contributor\./boot.actuate.health./g
s/boot\.(cache|data\.jpa|data\.redis|jdbc|session|transaction)\.autoconfigure\./boot.autoconfigure.\1./g
s/boot\.persistence\.autoconfigure\./boot.autoconfigure.domain./g
s/boot\.hibernate\.autoconfigure\./boot.autoconfigure.orm.jpa./g
s/boot\.tomcat\.(servlet|reactive)\.Tomcat/boot.web.embedded.tomcat.Tomcat/g
s/\bData((Redis|RedisReactive|RedisRepositories|JpaRepositories)AutoConfiguration)\b/\1/g
s/\bData(Redis(ConnectionDetails|Properties))\b/\1/g
s/spring\.session\.data\.redis\./spring.session.redis./g
